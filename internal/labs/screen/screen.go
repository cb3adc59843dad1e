// Package screen prints the results of a lab's checks.
//
// On a terminal, the last screenful must be enough: [Screen.Report] lists the checks, explains one failure, and ends
// with the score and one next step. Through a pipe it explains every failure, without colour. Start reading in
// report.go. This file has the layout that both forms share.
package screen

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"runtime"
	"strings"
	"unicode/utf8"

	"golang.org/x/term"
)

// The size of a terminal that does not report its own. Output to a pipe has the same width.
const defaultWidth, defaultHeight = 80, 24

// Screen is a terminal or a pipe.
type Screen struct {
	out           io.Writer
	control       io.Writer // gets our control characters; nil unless the screen is a terminal
	colour        bool
	width, height int

	relocate func(message string) string // can be nil; see [labs.Lab.Relocate]
}

// Pipe returns a screen that writes plain text to out.
func Pipe(out io.Writer) Screen { return Screen{out: out, width: defaultWidth} }

// New returns a screen that writes its text to out. The caller makes out escape control characters, because some of
// the text is the student's. If device, the writer behind out, is a terminal, it gets our own control characters.
func New(out, device io.Writer) Screen {
	file, ok := device.(*os.File)
	if !ok || !term.IsTerminal(int(file.Fd())) {
		return Pipe(out)
	}
	width, height, _ := term.GetSize(int(file.Fd())) // 0 if unknown
	return Screen{
		out: out, control: file, colour: supportsColour() && os.Getenv("NO_COLOR") == "",
		width: cmp.Or(width, defaultWidth), height: cmp.Or(height, defaultHeight),
	}
}

func supportsColour() bool {
	kind := os.Getenv("TERM")
	if runtime.GOOS == "windows" { // it does not set TERM, and outside Windows Terminal it may print colour codes literally
		return kind != "dumb" && os.Getenv("WT_SESSION") != ""
	}
	return kind != "dumb" && kind != ""
}

func (s Screen) isTerminal() bool { return s.control != nil }

// Progress shows a terminal what is going on. Each text replaces the previous one, and "" erases it.
func (s Screen) Progress(text string) {
	if s.isTerminal() {
		// Not every terminal can erase a line, so spaces overwrite it. They must not reach the next row.
		room := min(s.width-1, 39)
		fmt.Fprintf(s.control, "\r%-*.*s\r", room, room, text)
	}
}

// style is the parameter of an ANSI colour sequence.
type style string

const (
	plain  style = ""
	bold   style = "1"
	red    style = "31"
	green  style = "32"
	yellow style = "33"
	cyan   style = "36"
)

func (s Screen) print(st style, text string) {
	if s.colour && st != plain {
		fmt.Fprintf(s.control, "\x1b[%sm", st)
		defer fmt.Fprint(s.control, "\x1b[0m")
	}
	fmt.Fprint(s.out, text)
}

func (s Screen) blank() { s.print(plain, "\n") }

// Paragraph prints a text, wrapped to the screen's width.
func (s Screen) Paragraph(text string) { s.Item("", text) }

// Item is like Paragraph, but indents the text behind a marker such as "- ".
func (s Screen) Item(marker, text string) { s.hang(plain, marker, length(marker), words(text)) }

// hang prints a label followed by words. It indents the rows after the first, and never breaks a word.
func (s Screen) hang(st style, label string, indent int, words []string) {
	s.print(st, label)
	rows := wrap(words, s.width-length(label), s.width-indent)
	s.print(plain, strings.Join(rows, "\n"+strings.Repeat(" ", indent))+"\n")
}

// command prints a command on one line, however long, so that it can be copied.
func (s Screen) command(text string) { s.print(plain, "  "+text+"\n") }

// words splits a text at each space. Unlike strings.Fields, it preserves runs of spaces in the student's values.
func words(text string) []string { return strings.Split(text, " ") }

// wrap joins words into rows. The first row has room for firstWidth characters, and the others for width.
func wrap(words []string, firstWidth, width int) []string {
	rows, room := []string{words[0]}, firstWidth
	for _, word := range words[1:] {
		if last := &rows[len(rows)-1]; length(*last)+1+length(word) <= room {
			*last += " " + word
		} else {
			rows, room = append(rows, word), width
		}
	}
	return rows
}

func length(text string) int { return utf8.RuneCountInString(text) }

// fits reports whether everything that draw prints is visible at once, above the cursor's row.
func (s Screen) fits(draw func(Screen)) bool {
	var text strings.Builder
	s.out, s.control = &text, io.Discard
	draw(s)
	rows := 0
	for line := range strings.Lines(text.String()) {
		rows += 1 + max(length(line)-2, 0)/s.width
	}
	return rows < s.height
}
