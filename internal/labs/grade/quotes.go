package grade

// A teacher who edits the table in a text editor can misplace a quote, as in `"works" but late`. csv.Reader then reads on
// until a later quote ends the cell, so the cell swallows other students' rows. This file finds where such a cell
// should end, and quotes it so that csv.Reader ends it there.

import (
	"slices"
	"strings"
)

// mendQuotes makes each cell with a stray quote end in its own line, and returns the numbers of those lines. A cell has a
// stray quote if it begins with a quote, possibly after spaces, but is not valid CSV. All other text stays as it is.
func mendQuotes(text string, comma rune) (mendedText string, strayLines []int) {
	var out strings.Builder
	for line := 1; text != ""; {
		typed, mended, isStray := firstCell(text, comma)
		if isStray {
			strayLines = append(strayLines, line)
		}
		next := min(len(typed)+1, len(text)) // the next cell begins after a separator or a line break
		out.WriteString(mended + text[len(typed):next])
		line += strings.Count(text[:next], "\n")
		text = text[next:]
	}
	return out.String(), slices.Compact(strayLines)
}

// firstCell returns the cell with which text begins, both as it was typed and as [csv.Reader] must get it.
func firstCell(text string, comma rune) (typed, mended string, isStray bool) {
	if !strings.HasPrefix(strings.TrimLeft(text, " "), `"`) {
		if end := strings.IndexAny(text, string(comma)+"\n"); end >= 0 {
			text = text[:end]
		}
		return text, text, false
	}
	if valid, ok := validQuotedCell(text, comma); ok {
		return valid, valid, false
	}
	room := roomForStrayCell(text, comma)
	if enclosed, ok := enclosedCell(room, comma); ok {
		return enclosed, enclosed, true // with LazyQuotes, csv.Reader finds this end by itself
	}
	typed = untilSeparatorOutsideQuotes(room, comma)
	return typed, quote(typed, string(comma)), true
}

// validQuotedCell finds a cell such as `"said ""no"" twice"` at the start of text. Only such a cell may span lines.
func validQuotedCell(text string, comma rune) (typed string, ok bool) {
	if !strings.HasPrefix(text, `"`) {
		return "", false
	}
	end, found := afterUndoubledQuote(text, 1)
	return text[:end], found && endsCell(text[end:], comma)
}

// roomForStrayCell returns the text within which a cell with a stray quote must end. That is the rest of its line, or only
// the part before the line's next valid quoted cell, whose closing quote would otherwise end both cells.
func roomForStrayCell(text string, comma rune) string {
	line, _, _ := strings.Cut(text, "\n")
	for i, r := range line {
		if r != comma || beginsWithClosingQuote(line[i+1:]) {
			continue
		}
		if _, ok := validQuotedCell(text[i+1:], comma); ok {
			return line[:i]
		}
	}
	return line
}

// beginsWithClosingQuote reports whether text begins with a quote that is followed by a space, a separator, closing
// punctuation or nothing. Such a quote is unlikely to open a cell, even after a separator, as in `"said "no," twice"`.
func beginsWithClosingQuote(text string) bool {
	after, ok := strings.CutPrefix(text, `"`)
	return ok && (after == "" || strings.ContainsAny(after[:1], " \t|,;.:!?)"))
}

// enclosedCell finds a cell such as `"said "no" twice"` at the start of text. It ends with a quote, as it should, but
// the quotes inside it are not doubled.
func enclosedCell(text string, comma rune) (typed string, ok bool) {
	end, found := 1, strings.HasPrefix(text, `"`)
	for found {
		if end, found = afterUndoubledQuote(text, end); found && endsCell(text[end:], comma) {
			return text[:end], true
		}
	}
	return "", false
}

// untilSeparatorOutsideQuotes finds a cell such as `"late, but fine" I think` or `"late` at the start of text. A quote
// that is never closed counts as an ordinary character.
func untilSeparatorOutsideQuotes(text string, comma rune) string {
	inQuotes := false
	for i, r := range text {
		switch {
		case r == '"':
			inQuotes = !inQuotes && strings.Contains(text[i+1:], `"`)
		case r == comma && !inQuotes:
			return text[:i]
		}
	}
	return text
}

// afterUndoubledQuote searches text from the index start for a quote that is not doubled, and returns the index after it.
func afterUndoubledQuote(text string, start int) (end int, found bool) {
	for i := start; i < len(text); i++ {
		if strings.HasPrefix(text[i:], `""`) {
			i++
		} else if text[i] == '"' {
			return i + 1, true
		}
	}
	return 0, false
}

// endsCell reports whether a cell can end before rest.
func endsCell(rest string, comma rune) bool {
	return rest == "" || rest[0] == '\n' || strings.HasPrefix(rest, string(comma))
}
