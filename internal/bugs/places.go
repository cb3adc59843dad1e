package bugs

import (
	"go/scanner"
	"go/token"
	"slices"
	"strings"
)

// span is some whole lines of a text, as offsets.
type span struct{ start, end int }

// places returns where the lines of the hunk stand in the text of its file. If they stand nowhere in a Go
// file, places compares only the code, so that a reader can reword, add and delete comments.
func (h Hunk) places(text string) []span {
	found := search(plainLines(text), plainLines(h.Before))
	if len(found) == 0 && strings.HasSuffix(h.File, ".go") {
		return search(codeLines(text), codeLines(h.Before))
	}
	return found
}

// sourceLine is a line, with the part of it that a search compares.
type sourceLine struct {
	span
	text string
}

func search(lines, wanted []sourceLine) (found []span) {
	for n := len(wanted); n > 0 && len(lines) >= n; lines = lines[1:] {
		if slices.EqualFunc(lines[:n], wanted, func(a, b sourceLine) bool { return a.text == b.text }) {
			found = append(found, span{lines[0].start, lines[n-1].end})
		}
	}
	return found
}

func plainLines(text string) (lines []sourceLine) {
	start := 0
	for line := range strings.Lines(text) {
		lines = append(lines, sourceLine{span{start, start + len(line)}, line})
		start += len(line)
	}
	return lines
}

// codeLines returns the lines that have Go code, each as its indentation and its tokens. The spaces between
// tokens do not count, because gofmt can align the code differently around a new comment.
func codeLines(text string) []sourceLine {
	lines := plainLines(text)
	for i, line := range lines {
		lines[i].text = strings.TrimSuffix(line.text, strings.TrimLeft(line.text, "\t"))
	}
	file := token.NewFileSet().AddFile("", -1, len(text))
	var s scanner.Scanner
	s.Init(file, []byte(text), nil, 0)
	for at, kind, literal := s.Scan(); kind != token.EOF; at, kind, literal = s.Scan() {
		if literal != "\n" { // not a semicolon that the scanner has inserted
			lines[file.PositionFor(at, false).Line-1].text += kind.String() + literal + " "
		}
	}
	return slices.DeleteFunc(lines, func(line sourceLine) bool { return strings.TrimSpace(line.text) == "" })
}
