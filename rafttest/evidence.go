package rafttest

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"raftkv/internal/parttest"
)

// This file shortens the values that a failure compares. A line of more than mostBytes loses its middle, which could
// remove the difference and join the start of one value to the end of the other.

// evidence is a part of a failure, in two forms. A judge gets the whole form as data. The brief form has only an
// excerpt of each long value, and go test prints it if the whole form is too long.
type evidence struct{ whole, brief string }

func (e evidence) String() string { return e.whole }

// evidencef is like [fmt.Sprintf], but keeps both forms of each argument that is evidence.
func evidencef(format string, args ...any) evidence {
	briefs := slices.Clone(args)
	for i, arg := range args {
		if e, ok := arg.(evidence); ok {
			briefs[i] = e.brief
		}
	}
	return evidence{fmt.Sprintf(format, args...), fmt.Sprintf(format, briefs...)}
}

// joinEvidence is like [strings.Join]. In the brief form each item has its own line, so a long list cannot overfill one.
func joinEvidence(items []evidence, separator string) evidence {
	var whole, brief []string
	for _, e := range items {
		whole, brief = append(whole, e.whole), append(brief, e.brief)
	}
	return evidence{strings.Join(whole, separator), strings.Join(brief, strings.TrimSpace(separator)+itemBreak)}
}

const itemBreak = "\n\t\t"

// briefLine returns the brief form with its lists on one line, for a judge, which wraps lines itself.
func (e evidence) briefLine() string { return strings.ReplaceAll(e.brief, itemBreak, " ") }

// printed returns the whole form if all its lines fit into a report, and otherwise the brief form.
func (e evidence) printed() string {
	if parttest.Fits(e.whole, mostBytes) {
		return e.whole
	}
	return e.brief
}

// excerptBytes is how much of a long value is shown. Two excerpts fit on a line even if every byte needs an escape.
const excerptBytes = 60

// mention is for a text that the failure names but does not compare, such as a key. The brief form keeps its ends.
func mention(text string) evidence { return evidence{text, parttest.Printable(text, 2*excerptBytes)} }

// quoteEnds quotes a value that the failure does not compare with another. The brief form keeps its ends.
func quoteEnds(value string) evidence {
	whole := strconv.Quote(value)
	if len(value) <= excerptBytes {
		return evidence{whole, whole}
	}
	head, tail := runeStart(value, excerptBytes/2), runeStart(value, len(value)-excerptBytes/2)
	return evidence{whole, fmt.Sprintf("%q…%q (%d bytes)", value[:head], value[tail:], len(value))}
}

// contrast quotes two values. Their brief forms show where they first differ.
func contrast(a, b string) (evidence, evidence) {
	offset := firstDifference(a, b)
	return quoteAround(a, offset), quoteAround(b, offset)
}

// firstDifference returns the number of bytes with which both texts begin.
func firstDifference(a, b string) (offset int) {
	for offset < min(len(a), len(b)) && a[offset] == b[offset] {
		offset++
	}
	return offset
}

// quoteAround quotes a value. If the value is long, the brief form has only the bytes around an offset. The ellipses
// are outside the quotes, so that they cannot be mistaken for a part of the value.
func quoteAround(value string, offset int) evidence {
	whole := strconv.Quote(value)
	if len(value) <= excerptBytes {
		return evidence{whole, whole}
	}
	from := excerptStart(value, offset)
	to := runeStart(value, min(from+excerptBytes, len(value)))
	excerpt := strconv.Quote(value[from:to])
	if from > 0 {
		excerpt = "…" + excerpt
	}
	if to < len(value) {
		excerpt += "…"
	}
	return evidence{whole, fmt.Sprintf("%s (%d bytes, shown from offset %d)", excerpt, len(value), from)}
}

// excerptStart returns the start of the excerpt that has an offset in its middle.
func excerptStart(value string, offset int) int {
	return runeStart(value, max(min(offset, len(value))-excerptBytes/2, 0))
}

// runeStart moves an offset back to the start of its character. In binary data there may be none nearby.
func runeStart(value string, offset int) int {
	for i := offset; i >= 0 && i > offset-utf8.UTFMax; i-- {
		if i == len(value) || utf8.RuneStart(value[i]) {
			return i
		}
	}
	return offset
}

// contrastCommands lists two sequences of commands. Their brief forms have only the first command that differs.
func contrastCommands(a, b []string) (evidence, evidence) {
	same, offset := 0, 0
	for same < min(len(a), len(b)) && a[same] == b[same] {
		same++
	}
	if same < min(len(a), len(b)) {
		offset = firstDifference(a[same], b[same])
	}
	list := func(commands []string) evidence {
		whole := strings.Join(commands, ", ")
		if whole == "" {
			return evidence{"nothing", "nothing"}
		}
		brief := fmt.Sprint(len(commands), " commands")
		if len(commands) == 1 {
			brief = "1 command"
		}
		if same < len(commands) {
			brief += fmt.Sprintf(", of which number %d is %s", same+1, quoteAround(commands[same], offset).brief)
		}
		return evidence{whole, brief}
	}
	return list(a), list(b)
}
