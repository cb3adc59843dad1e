package main

import (
	"io"
	"os"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// printable returns a writer for text that can have bytes of other users. On a terminal, control
// characters could change what the screen shows, or type commands. So the writer shows them as in
// Go, for example \x1b. A file or a pipe gets every byte as it is.
func printable(w io.Writer) io.Writer {
	if file, ok := w.(*os.File); ok {
		if info, err := file.Stat(); err == nil && info.Mode()&os.ModeCharDevice != 0 {
			return screen{w}
		}
	}
	return w
}

// onOneLine quotes a text if it has a line break, a tab or another control character. Otherwise a name that
// a user has chosen could forge a line or a column of the output.
func onOneLine(text string) string {
	if strings.ContainsFunc(text, func(r rune) bool { return unicode.In(r, unicode.Cc, unicode.Zl, unicode.Zp) }) {
		return strconv.Quote(text)
	}
	return text
}

type screen struct{ io.Writer }

func (s screen) Write(b []byte) (int, error) {
	if _, err := io.WriteString(s.Writer, escapeControls(string(b))); err != nil {
		return 0, err
	}
	return len(b), nil
}

func escapeControls(s string) string {
	var b strings.Builder
	for len(s) > 0 {
		r, size := utf8.DecodeRuneInString(s)
		if r == '\n' || r == '\t' || unicode.IsGraphic(r) && (r != utf8.RuneError || size > 1) {
			b.WriteString(s[:size])
		} else {
			quoted := strconv.Quote(s[:size])
			b.WriteString(quoted[1 : len(quoted)-1])
		}
		s = s[size:]
	}
	return b.String()
}
