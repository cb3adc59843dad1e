package main

import (
	"fmt"
	"io"
	"regexp"

	"raftkv/internal/labs/screen"
)

// plainText is the standard output and the standard error of every command. Much of what raftlab prints comes
// from a student's or a reader's files, and a terminal would obey the control characters in that text. So
// plainText escapes them, except for tabs and line breaks.
type plainText struct{ to io.Writer }

var controlCharacter = regexp.MustCompile(`\r\n|[\x00-\x08\x0b-\x1f\x7f-\x9f]`)

func (p plainText) Write(text []byte) (int, error) {
	_, err := p.to.Write(controlCharacter.ReplaceAllFunc(text, func(match []byte) []byte {
		switch r := []rune(string(match)); {
		case len(r) > 1: // a line break of Windows
			return match
		case r[0] < ' ':
			return fmt.Appendf(nil, `\x%02x`, r[0])
		default: // package json does not escape these characters, and this form keeps its output valid
			return fmt.Appendf(nil, `\u%04x`, r[0])
		}
	}))
	if err != nil {
		return 0, err
	}
	return len(text), nil
}

// screenOf returns the screen behind a command's output, at its current size.
func screenOf(out io.Writer) screen.Screen {
	if plain, ok := out.(plainText); ok {
		return screen.New(plain, plain.to)
	}
	return screen.Pipe(out)
}
