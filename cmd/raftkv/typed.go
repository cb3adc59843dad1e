package main

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"raftkv/internal/kv/setting"
)

const byteOrderMark = '\uFEFF'

func trimmed(s string) string { return setting.Trim(s) }

func splitList(list string) []string { return setting.List(list) }

// withoutMark removes the UTF-8 byte order mark from the content of a text file. For UTF-16, which Windows
// PowerShell writes by default, it returns an error that says so.
func withoutMark(text []byte) ([]byte, error) {
	if bytes.HasPrefix(text, []byte{0xff, 0xfe}) || bytes.HasPrefix(text, []byte{0xfe, 0xff}) {
		return nil, errors.New("it is UTF-16 text; save it as UTF-8")
	}
	return bytes.TrimPrefix(text, []byte(string(byteOrderMark))), nil
}

var plainWord = regexp.MustCompile(`^[\w./:@,+-]+$`)

// shellWord quotes s as one word for a POSIX shell, on one line. The shell expands and runs nothing in the
// result.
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
