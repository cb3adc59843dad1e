package demo

import (
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"
)

// Keys, values and client IDs can be long or binary, and the demo keeps a thousand frames. Every such text
// therefore passes through this file before it enters a frame.

// A shortened text keeps this many characters from its beginning and its end. The end matters, because
// that is where similar keys differ, and where an append shows.
const keptHead, keptTail = 14, 9

// brief returns a short, printable form of a text. It shares no memory with the text.
func brief(text string) string {
	head, tail := 0, len(text)
	for range keptHead {
		_, size := utf8.DecodeRuneInString(text[head:])
		head += size
	}
	for range keptTail {
		_, size := utf8.DecodeLastRuneInString(text[head:tail])
		tail -= size
	}
	if tail-head <= keptTail { // too little would be saved
		return printable(text)
	}
	return printable(text[:head]) + "…" + printable(text[tail:])
}

// briefValue is like brief, but adds the size of a value that it cannot show as it is.
func briefValue(value string) string {
	if !utf8.ValidString(value) || strings.ContainsRune(value, 0) {
		return fmt.Sprintf("(binary, %d B)", len(value))
	}
	short := brief(value)
	if short != value {
		short += fmt.Sprintf(" (%d B)", len(value))
	}
	return short
}

// printable replaces each character that has no glyph, such as a newline, with a dot.
func printable(text string) string {
	letters := []rune(text)
	for i, letter := range letters {
		if !strconv.IsGraphic(letter) {
			letters[i] = '·'
		}
	}
	return string(letters)
}
