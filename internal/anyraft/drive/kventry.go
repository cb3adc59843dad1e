package drive

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// content is the command of an entry in the Raft log of a key/value service, in a form that can be
// compared between servers. Raftlab does not know the service's types, so it reads the command by
// reflection.
type content struct {
	// The field text describes only what survives encoding with package gob. So it leaves out
	// unexported fields, channels, functions and zero values, and it is the same for a value and for a
	// pointer to that value.
	text string

	// The field shared is true if the command has a pointer, a map or a slice. Through these, a service
	// can change a command after it has called Start, for example to store the result. Then two servers
	// can apply different contents although their Raft is correct.
	shared bool
}

func contentOf(command reflect.Value) content {
	var c content
	if c.text = c.format(command, 0); c.text == "" {
		c.text = "an empty command"
	}
	return c
}

// format returns the text of a value, or "" if the value is zero or gob would not send it.
func (c *content) format(v reflect.Value, depth int) string {
	var parts []string
	switch kind := v.Kind(); {
	case !v.IsValid(), depth > 12, kind == reflect.Chan, kind == reflect.Func, v.IsZero():
		return ""
	case kind == reflect.Pointer, kind == reflect.Interface:
		c.shared = c.shared || kind == reflect.Pointer
		return c.format(v.Elem(), depth+1)
	case kind == reflect.Struct:
		for field, inner := range v.Fields() {
			if !field.IsExported() {
				continue
			}
			if text := c.format(inner, depth+1); text != "" {
				parts = append(parts, field.Name+":"+text)
			}
		}
	case kind == reflect.Map:
		c.shared = true
		for key, inner := range v.Seq2() {
			parts = append(parts, c.format(key, depth+1)+":"+c.format(inner, depth+1))
		}
		slices.Sort(parts)
	case kind == reflect.Slice && v.Type().Elem().Kind() == reflect.Uint8 && v.Len() > 0:
		return fmt.Sprintf("%q", v.Bytes()) // an encoded command, which nothing changes in place
	case kind == reflect.Slice, kind == reflect.Array:
		c.shared = c.shared || kind == reflect.Slice
		for i := range v.Len() {
			parts = append(parts, c.format(v.Index(i), depth+1))
		}
	default:
		return scalarText(v)
	}
	if len(parts) == 0 {
		return ""
	}
	return "{" + strings.Join(parts, " ") + "}"
}

// scalarText formats a string, a number or a bool. It does not call the value's String method,
// because that is tested code and can do anything.
func scalarText(v reflect.Value) string {
	switch {
	case v.Kind() == reflect.String:
		return fmt.Sprintf("%q", v.String())
	case v.Kind() == reflect.Bool:
		return fmt.Sprint(v.Bool())
	case v.CanInt():
		return fmt.Sprint(v.Int())
	case v.CanUint():
		return fmt.Sprint(v.Uint())
	case v.CanFloat():
		return fmt.Sprint(v.Float())
	}
	return ""
}

// appliedEntry is the command at one log index, and the server that was the first to apply that index.
type appliedEntry struct {
	content content
	by      *server
}

// compareEntry checks that a server applies the same command at an index as the first server did.
func (s *server) compareEntry(index int, command content, first appliedEntry) {
	if command.text == first.content.text {
		return
	}
	text := fmt.Sprintf("applies %.200s as entry %d, where %v has applied %.200s", command.text, index, first.by, first.content.text)
	if !command.shared && !first.content.shared {
		s.noteRaftFaultf("%s", text)
		s.c.failf("State machine safety", "%v %s", s, text)
	}
	if h := &s.c.result.History; h.Doubt == "" {
		h.Doubt = fmt.Sprintf("at %.3f s, %v %s", s.c.now.Seconds(), s, text)
		s.c.save() // the service can panic next
	}
}
