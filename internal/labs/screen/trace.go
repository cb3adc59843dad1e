package screen

import (
	"io"
	"strings"
)

// Trace returns a writer for the replay of a run, whose text must end with a line break. On a terminal, it wraps each
// line at words, and indents the continuation. Through a pipe, each event stays on one line.
func (s Screen) Trace() io.Writer {
	if !s.isTerminal() {
		return s.out
	}
	return &wrapper{screen: s}
}

type wrapper struct {
	screen Screen
	begun  string // the current line so far
}

func (w *wrapper) Write(text []byte) (int, error) {
	lines := strings.Split(w.begun+string(text), "\n")
	w.begun = lines[len(lines)-1]
	for _, line := range lines[:len(lines)-1] {
		content := strings.TrimLeft(line, " ")
		indent := len(line) - len(content)
		w.screen.hang(plain, line[:indent], indent+6, words(content))
	}
	return len(text), nil
}
