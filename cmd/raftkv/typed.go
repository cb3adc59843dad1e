package main

import (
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
