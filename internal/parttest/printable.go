package parttest

import (
	"math"
	"strconv"
	"strings"
	"unicode/utf8"
)

// Printable returns a text in which each character that a terminal or a spreadsheet cannot show is written as
// in Go, such as \x00. Line breaks are written as \n. If the result has more than limit bytes, Printable
// replaces its middle with an ellipsis.
func Printable(text string, limit int) string {
	if keep := max(limit, 2*utf8.UTFMax); len(text)/2 > keep { // escaping the middle of a large value would be wasted work
		text = text[:keep] + text[len(text)-keep:]
	}
	var b strings.Builder
	for len(text) > 0 {
		r, size := utf8.DecodeRuneInString(text)
		if char := text[:size]; strconv.IsPrint(r) && utf8.ValidString(char) {
			b.WriteString(char)
		} else {
			b.WriteString(strings.Trim(strconv.Quote(char), `"`))
		}
		text = text[size:]
	}
	if text = b.String(); len(text) > limit {
		return strings.ToValidUTF8(text[:limit/2], "") + " … " + strings.ToValidUTF8(text[len(text)-limit/2:], "")
	}
	return text
}

// PrintableLines is [Printable] for a text that has several lines. It keeps the line breaks, and the tab with
// which a line can begin. Of more than 20 lines, it drops those in the middle.
func PrintableLines(text string, limit int) string {
	lines := strings.Split(text, "\n")
	if len(lines) > 20 {
		lines = append(append(lines[:10:10], "…"), lines[len(lines)-10:]...)
	}
	for i, line := range lines {
		rest := strings.TrimLeft(line, "\t")
		lines[i] = line[:min(len(line)-len(rest), 2)] + Printable(rest, limit)
	}
	return strings.Join(lines, "\n")
}

// Fits reports whether [PrintableLines] leaves each line of a text unshortened.
func Fits(text string, limit int) bool {
	return PrintableLines(text, limit) == PrintableLines(text, math.MaxInt)
}

// wrappedAround matches the numbers just below 2^64.
var wrappedAround = Pattern(`\b1844674407\d{10}\b`)

// Signed rewrites each unsigned number in a text that has wrapped around below zero. Indexes and terms are unsigned, so
// Go prints 0-1 as 18446744073709551615, which few readers recognise as -1.
func Signed(text string) string {
	return wrappedAround().ReplaceAllStringFunc(text, func(digits string) string {
		n, err := strconv.ParseUint(digits, 10, 64)
		if err != nil {
			return digits
		}
		return strconv.FormatInt(int64(n), 10)
	})
}
