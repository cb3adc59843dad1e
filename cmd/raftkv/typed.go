package main

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

const byteOrderMark = '\uFEFF'

// isFiller reports whether r is what an editor or a shell leaves around a word.
func isFiller(r rune) bool { return unicode.IsSpace(r) || r == byteOrderMark }

func trimmed(s string) string { return strings.TrimFunc(s, isFiller) }

// splitList returns the items of a list with commas, spaces or line ends between them.
func splitList(list string) []string {
	return strings.FieldsFunc(list, func(r rune) bool { return r == ',' || isFiller(r) })
}

// withoutMark returns a text file without the byte order mark of UTF-8. It names UTF-16, which
// PowerShell writes by default.
func withoutMark(text []byte) ([]byte, error) {
	if bytes.HasPrefix(text, []byte{0xff, 0xfe}) || bytes.HasPrefix(text, []byte{0xfe, 0xff}) {
		return nil, errors.New("it is UTF-16 text; save it as UTF-8")
	}
	return bytes.TrimPrefix(text, []byte(string(byteOrderMark))), nil
}

// addressFlags are the flags whose text cannot begin or end with a space.
var addressFlags = []string{"endpoints", "http", "raft", "advertise-http", "advertise-raft", "cluster", "join", "pprof"}

var leadingZeros = regexp.MustCompile(`^([+-]?)0+(\d)`)

// decimal removes leading zeros, which would make a number octal.
func decimal(s string) string { return leadingZeros.ReplaceAllString(trimmed(s), "$1$2") }

// readAsTyped makes all flags of cmd and of its commands read numbers as decimal, and ignore
// spaces and line ends around numbers, times and addresses.
func readAsTyped(cmd *cobra.Command) {
	cmd.Flags().VisitAll(func(flag *pflag.Flag) {
		switch kind := flag.Value.Type(); {
		case kind == "int" || kind == "int64" || kind == "uint64":
			flag.Value = cleaned{flag.Value, decimal}
		case kind == "duration" || slices.Contains(addressFlags, flag.Name):
			flag.Value = cleaned{flag.Value, trimmed}
		}
	})
	for _, sub := range cmd.Commands() {
		readAsTyped(sub)
	}
}

type cleaned struct {
	pflag.Value
	clean func(string) string
}

func (c cleaned) Set(s string) error { return c.Value.Set(c.clean(s)) }

var plainWord = regexp.MustCompile(`^[\w./:@,+-]+$`)

// shellWord returns s as one word for a POSIX shell, on one line. The shell runs nothing in it.
func shellWord(s string) string {
	switch {
	case plainWord.MatchString(s):
		return s
	case utf8.ValidString(s) && !strings.ContainsFunc(s, func(r rune) bool { return !unicode.IsGraphic(r) }):
		return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
	}
	var word strings.Builder
	for _, b := range []byte(s) {
		if plainWord.Match([]byte{b}) {
			word.WriteByte(b)
		} else {
			fmt.Fprintf(&word, `\%03o`, b)
		}
	}
	return "$'" + word.String() + "'"
}
