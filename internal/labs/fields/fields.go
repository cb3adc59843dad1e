// Package fields reads the fields of a student's ConsensusModule and KVService, so that the explorer can
// show them. It uses reflection, because students add fields of their own. Start with [Of].
package fields

import (
	"encoding/json"
	"os"
	"reflect"
	"slices"
	"strings"
)

// Argument is the argument that makes a lab's program report its fields in each answer.
const Argument = "fields"

// Group is the fields of one struct, as pairs of a name and a value.
type Group struct {
	Name   string
	Fields [][2]string
}

// shown are the types that students work on.
var shown = []string{"KVService", "ConsensusModule"}

// Report returns the result of [Of] as JSON if the program has the [Argument], and otherwise nil.
func Report[S any](server S) json.RawMessage {
	if !slices.Contains(os.Args[1:], Argument) {
		return nil
	}
	data, _ := json.Marshal(Of(server)) // cannot fail for texts
	return data
}

// Of returns the fields of the ConsensusModule and of the KVService that a server's adapter holds.
func Of(server any) (groups []Group) {
	for _, name := range shown {
		if v, ok := find(reflect.ValueOf(server), name, mostDepth); ok {
			groups = append(groups, Group{name, flatten("", v)})
		}
	}
	return groups
}

// OfDisk returns the fields of what a server's adapter has saved, or false if it has no disk.
func OfDisk(server any) ([][2]string, bool) {
	v, ok := find(reflect.ValueOf(server), "PersistentState", mostDepth)
	if !ok {
		return nil, false
	}
	return flatten("", v), true
}

// find searches the fields of v for a struct whose type has this name.
func find(v reflect.Value, name string, depth int) (reflect.Value, bool) {
	for v.Kind() == reflect.Pointer || v.Kind() == reflect.Interface {
		v = v.Elem()
	}
	if v.Kind() != reflect.Struct || depth == 0 {
		return v, false
	}
	if v.Type().Name() == name || slices.Contains(shown, v.Type().Name()) {
		return v, v.Type().Name() == name
	}
	for _, field := range v.Fields() {
		if found, ok := find(field, name, depth-1); ok {
			return found, true
		}
	}
	return v, false
}

// flatten returns the fields of a struct. Each field of an inner struct gets its own name, such as
// reads.round, unless its type is exported: such a struct is one value, like a Snapshot.
func flatten(prefix string, v reflect.Value) (fields [][2]string) {
	for f, value := range v.Fields() {
		switch name := f.Type.Name(); {
		case isPlumbing(f.Type):
		case f.Type.Kind() == reflect.Struct && (name == "" || name[:1] == strings.ToLower(name[:1])):
			fields = append(fields, flatten(prefix+f.Name+".", value)...)
		default:
			fields = append(fields, [2]string{prefix + f.Name, text(value)})
		}
	}
	return fields
}

// isPlumbing reports whether a type holds no state of the algorithm: a function, a lock, the service's
// connections to Raft and to HTTP, or the effects, which are empty between two steps.
func isPlumbing(t reflect.Type) bool {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return t.Kind() == reflect.Func || t.Kind() == reflect.Chan && t.ChanDir() == reflect.RecvDir ||
		t.Kind() == reflect.Interface && t.NumMethod() > 0 && t.Name() != "error" && t.Name() != "Body" ||
		t.Name() == "Effects" || slices.Contains([]string{"sync", "raftkv/internal/labs/sync", "net/http"}, t.PkgPath())
}
