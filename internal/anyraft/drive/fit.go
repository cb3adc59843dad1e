package drive

import (
	"context"
	"fmt"
	"io"
	"log"
	"log/slog"
	"reflect"
	"slices"
)

// Misfit is the prefix of a panic with which this package reports a signature or a type that it cannot
// use. The caller reports such a panic as a limit of raftlab, not as a bug of the Raft.
const Misfit = "raftlab cannot use this interface: "

func misfitf(format string, args ...any) { panic(Misfit + fmt.Sprintf(format, args...)) }

// requiredParams returns how many arguments a call of the function needs. A variadic parameter needs
// none.
func requiredParams(fn reflect.Type) int {
	if fn.IsVariadic() {
		return fn.NumIn() - 1
	}
	return fn.NumIn()
}

// extraArgument returns an argument for parameter i of the function that starts a Raft. It is used for
// parameters that the user has added to those of the original code. It can supply only loggers,
// writers and contexts. For any other type it panics with [Misfit], because a zero value could make a
// correct Raft fail.
func extraArgument(name string, fn reflect.Type, i int) reflect.Value {
	switch fn.In(i) {
	case reflect.TypeFor[*slog.Logger]():
		return reflect.ValueOf(newSlog())
	case reflect.TypeFor[*log.Logger]():
		return reflect.ValueOf(log.New(stderr, "", 0))
	case reflect.TypeFor[io.Writer]():
		return reflect.ValueOf(stderr)
	case reflect.TypeFor[context.Context]():
		return reflect.ValueOf(context.Background())
	}
	var advice string
	if pointee(fn.In(i)).Kind() == reflect.Struct {
		advice = ". If the struct holds the ID, the peers, the storage, a channel or addresses, " +
			"let the new function take each of those as a parameter of its own, such as id int, peers []int, and fill in the struct"
	}
	misfitf("it has no value for parameter %d of %s, a %v. "+
		"Give that function an unexported name, and call it from one that has the old name and lacks that parameter%s", i+1, name, fn.In(i), advice)
	return reflect.Value{}
}

// method returns a function that calls the named method of a Raft, or nil if the Raft has no such
// method. The argument commands (0 or 1) is how many parameters the Raft's method must take. The
// argument numbers is how many integers, of any integer type, it must return before a final bool. If
// the signature differs, method panics with [Misfit], and suggests the signature in the argument want.
func method(of reflect.Value, name string, commands, numbers int, want string) func(...int) ([]int, bool) {
	m := of.MethodByName(name)
	if !m.IsValid() {
		return nil
	}
	t := m.Type()
	fits := requiredParams(t) == commands && t.NumOut() == numbers+1 && t.Out(numbers).Kind() == reflect.Bool
	for i := 0; fits && i < numbers; i++ {
		fits = isNumber(t.Out(i))
	}
	if !fits || commands > 0 && !takesNumber(t) {
		misfitf("%s is a %v. Rename it, and let a method %s%s call it", name, t, name, want)
	}
	return func(commands ...int) (results []int, ok bool) {
		var args []reflect.Value
		for _, command := range commands {
			args = append(args, reflect.ValueOf(command))
		}
		out := m.Call(args)
		for _, v := range out[:numbers] {
			results = append(results, numberOf(v))
		}
		return results, out[numbers].Bool()
	}
}

// takesNumber reports whether the function can be called with one int, which is what raftlab uses as a
// command.
func takesNumber(fn reflect.Type) bool {
	return requiredParams(fn) == 1 && reflect.TypeFor[int]().AssignableTo(fn.In(0))
}

// stateMethod wraps GetState or Report. Both return the term as their last integer, and then whether
// the server is the leader.
func stateMethod(of reflect.Value, name string, numbers int, want string) func() (int, bool) {
	ask := method(of, name, 0, numbers, want)
	if ask == nil {
		misfitf("%v needs a method %s%s", of.Type(), name, want)
	}
	// The method runs after each step, and a call by reflection would take a tenth of the whole time.
	if rf, ok := of.Interface().(interface{ GetState() (int, bool) }); ok && name == "GetState" {
		return rf.GetState
	}
	if cm, ok := of.Interface().(interface{ Report() (int, int, bool) }); ok && name == "Report" {
		return func() (int, bool) {
			_, term, leads := cm.Report()
			return term, leads
		}
	}
	return func() (int, bool) {
		results, leads := ask()
		return results[numbers-1], leads
	}
}

// startedRaft returns the Raft from the results of the function that has started it. If that function
// has returned nothing, or a non-nil error, startedRaft panics with [Misfit].
func startedRaft(name string, out []reflect.Value) reflect.Value {
	if len(out) == 0 {
		misfitf("%s returns nothing; let it return the server", name)
	}
	if err, ok := out[len(out)-1].Interface().(error); ok && len(out) > 1 {
		misfitf("%s does not start with what raftlab gives it: %v", name, err)
	}
	return reflect.ValueOf(out[0].Interface())
}

// fieldOf returns the first of these names that is a field of the channel's messages, or "" if none is.
func fieldOf(ch reflect.Type, names ...string) string {
	t := pointee(ch.Elem())
	i := slices.IndexFunc(names, func(name string) bool {
		if t.Kind() != reflect.Struct {
			return false
		}
		_, ok := t.FieldByName(name)
		return ok
	})
	if i < 0 {
		return ""
	}
	return names[i]
}

// neededField is like fieldOf, but panics with [Misfit] if the messages have none of the fields.
func neededField(ch reflect.Type, names ...string) string {
	name := fieldOf(ch, names...)
	if name == "" {
		misfitf("%v needs a field %s", ch.Elem(), names[0])
	}
	return name
}

// isSet reports whether the message has a bool field with this name, and that field is true.
func isSet(m reflect.Value, name string) bool {
	flag := m.FieldByName(name)
	return flag.Kind() == reflect.Bool && flag.Bool()
}
