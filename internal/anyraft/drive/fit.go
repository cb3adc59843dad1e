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

// Misfit begins a panic of this package about an interface that it cannot use. That is a limit,
// and no fault of the Raft.
const Misfit = "raftlab cannot use this interface: "

func misfitf(format string, args ...any) { panic(Misfit + fmt.Sprintf(format, args...)) }

// fixed returns how many arguments a function needs at least.
func fixed(fn reflect.Type) int {
	if fn.IsVariadic() {
		return fn.NumIn() - 1
	}
	return fn.NumIn()
}

// extra returns a value for a parameter that the style does not have. It makes none up: the Raft
// would be blamed for what an empty one does.
func extra(name string, fn reflect.Type, i int) reflect.Value {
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
	misfitf("it has no value for parameter %d of %s, a %v. Rename the function, and let a %[2]s without that parameter call it", i+1, name, fn.In(i))
	return reflect.Value{}
}

// method returns a method that takes so many commands, and returns so many numbers and a bool.
// The numbers can have any type. It returns nil if the Raft has no method of that name.
func method(of reflect.Value, name string, commands, numbers int, want string) func(...int) ([]int, bool) {
	m := of.MethodByName(name)
	if !m.IsValid() {
		return nil
	}
	t := m.Type()
	fits := fixed(t) == commands && t.NumOut() == numbers+1 && t.Out(numbers).Kind() == reflect.Bool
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

func takesNumber(fn reflect.Type) bool {
	return fixed(fn) == 1 && reflect.TypeFor[int]().AssignableTo(fn.In(0))
}

// stateMethod returns the method that says the term, as its last number, and who leads.
func stateMethod(of reflect.Value, name string, numbers int, want string) func() (int, bool) {
	ask := method(of, name, 0, numbers, want)
	if ask == nil {
		misfitf("%v needs a method %s%s", of.Type(), name, want)
	}
	return func() (int, bool) {
		results, leads := ask()
		return results[numbers-1], leads
	}
}

// started returns the Raft among the results of the function that starts it.
func started(name string, out []reflect.Value) reflect.Value {
	if len(out) == 0 {
		misfitf("%s returns nothing; let it return the server", name)
	}
	if err, ok := out[len(out)-1].Interface().(error); ok && len(out) > 1 {
		misfitf("%s does not start with what raftlab gives it: %v", name, err)
	}
	return reflect.ValueOf(out[0].Interface())
}

// fieldOf returns the first of these fields that a message to the service has, or "".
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

// neededField is fieldOf for a field that must be there.
func neededField(ch reflect.Type, names ...string) string {
	name := fieldOf(ch, names...)
	if name == "" {
		misfitf("%v needs a field %s", ch.Elem(), names[0])
	}
	return name
}

// isSet reports whether a message has this flag, and it is true.
func isSet(m reflect.Value, name string) bool {
	flag := m.FieldByName(name)
	return flag.Kind() == reflect.Bool && flag.Bool()
}
