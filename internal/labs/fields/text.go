package fields

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
)

// The limits of a value's text. They also end a cycle of pointers.
const (
	mostDepth    = 6
	mostValues   = 500 // that are visited for one field
	mostElements = 8   // of a slice or a map
	mostLetters  = 100 // of a string
)

// Text returns a value as the explorer shows it.
func Text(value any) string { return text(reflect.ValueOf(value)) }

// text differs from fmt's %v in that it follows pointers, whose addresses differ between runs, shows
// bytes as text, and shortens long values.
func text(v reflect.Value) string { return new(printer).text(v, mostDepth) }

type printer struct{ visited int }

func (p *printer) text(v reflect.Value, depth int) string {
	if p.visited++; depth == 0 || p.visited > mostValues {
		return "…"
	}
	switch kind := v.Kind(); {
	case !v.IsValid(), (kind == reflect.Map || kind == reflect.Chan) && v.IsNil():
		return "nil"
	case v.CanInt(): // a copy, because fmt calls no String method of an unexported field
		return fmt.Sprint(reflect.ValueOf(v.Int()).Convert(v.Type()))
	case v.CanUint():
		return fmt.Sprint(reflect.ValueOf(v.Uint()).Convert(v.Type()))
	case kind == reflect.String:
		return strconv.Quote(shorten(v.String()))
	case kind == reflect.Pointer, kind == reflect.Interface:
		return p.text(v.Elem(), depth-1)
	case kind == reflect.Chan:
		return fmt.Sprintf("chan(%d)", v.Len())
	case kind == reflect.Func:
		return "func"
	case kind == reflect.Slice && v.Type().Elem().Kind() == reflect.Uint8:
		if !utf8.Valid(v.Bytes()) {
			return fmt.Sprintf("(%d bytes)", v.Len())
		}
		return "‘" + shorten(string(v.Bytes())) + "’"
	case kind == reflect.Slice, kind == reflect.Array:
		var elements []string
		for i := max(v.Len()-mostElements, 0); i < v.Len(); i++ {
			elements = append(elements, p.text(v.Index(i), depth-1))
		}
		return "[" + join(elements, v.Len()) + "]"
	case kind == reflect.Map:
		return p.mapText(v, depth)
	case kind == reflect.Struct:
		return p.structText(v, depth)
	}
	return fmt.Sprint(v)
}

func (p *printer) mapText(v reflect.Value, depth int) string {
	var pairs [][2]string
	for key, value := range v.Seq2() {
		pairs = append(pairs, [2]string{p.text(key, depth-1), p.text(value, depth-1)})
		if p.visited > mostValues { // a part of the keys would be a random part
			return fmt.Sprintf("{%d keys}", v.Len())
		}
	}
	slices.SortFunc(pairs, func(a, b [2]string) int { // the shorter key first, so that 9 comes before 10
		return cmp.Or(len(a[0])-len(b[0]), slices.Compare(a[:], b[:]))
	})
	var elements []string
	for _, pair := range pairs[max(len(pairs)-mostElements, 0):] {
		elements = append(elements, pair[0]+":"+pair[1])
	}
	return "{" + join(elements, len(pairs)) + "}"
}

// structText leaves out the fields that are zero.
func (p *printer) structText(v reflect.Value, depth int) string {
	if v.Type() == reflect.TypeFor[time.Time]() && v.CanAddr() {
		return (*time.Time)(v.Addr().UnsafePointer()).UTC().Format("15:04:05.000")
	}
	var fields []string
	for f, value := range v.Fields() {
		if !value.IsZero() && !isPlumbing(f.Type) {
			fields = append(fields, f.Name+":"+p.text(value, depth-1))
		}
	}
	return "{" + strings.Join(fields, " ") + "}"
}

// join joins the last elements of a slice or a map of this length.
func join(last []string, length int) string {
	if length > len(last) {
		return fmt.Sprintf("(%d more) %s", length-len(last), strings.Join(last, " "))
	}
	return strings.Join(last, " ")
}

// shorten keeps both ends of a long text, because an append changes only the end.
func shorten(s string) string {
	if letters := []rune(s); len(letters) > mostLetters {
		return string(letters[:mostLetters/2]) + "…" + string(letters[len(letters)-mostLetters/2:])
	}
	return s
}
