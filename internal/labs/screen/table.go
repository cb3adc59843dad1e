package screen

import (
	"fmt"
	"strconv"
	"strings"

	"raftkv/internal/labs/judge"
)

// This file prints the table of checks. Scripts read its header, and the status, ID and points in each row.

func (s Screen) tableWidth() int { return min(s.width, defaultWidth) }

func (s Screen) header(v judge.Verdict) {
	s.print(bold, fmt.Sprintf("%s %*s", title(v), max(s.tableWidth()-length(title(v))-1, 0), score(v)))
	s.blank()
}

func title(v judge.Verdict) string {
	if !v.Final() {
		return v.Part + " (not final)"
	}
	return v.Part
}

func score(v judge.Verdict) string { return fmt.Sprint(v.Points, " / ", v.Max) }

// status prints a check's row. If unfinished is true, a failure is shown as work to do.
func (s Screen) status(r judge.Result, unfinished bool) {
	st, word, points := green, "ok", strconv.Itoa(r.Points)
	switch {
	case r.Status == judge.Fail && unfinished:
		st, word, points = plain, "todo", fmt.Sprint("0/", r.Max)
	case r.Status == judge.Fail:
		st, word, points = red, "FAIL", fmt.Sprint("0/", r.Max)
	case r.Status == judge.Wait:
		st, word, points = plain, "wait", fmt.Sprint("0/", r.Max)
	case r.Status == judge.Open:
		st, word, points = yellow, "open", fmt.Sprint("?/", r.Max)
	case r.Note != "": // the check has its points, but its search has no result
		st, word = yellow, "note"
	}
	if r.Status == judge.Wait && !s.isTerminal() {
		points = "  " + r.Property
	} else if r.Max == 0 {
		points = ""
	}
	s.row(st, word, r.ID, r.Title, points)
}

// row prints a row with end at the right edge. A title that is too long is cut short on a terminal, and otherwise
// continues on the next line.
func (s Screen) row(st style, word, id, title, end string) {
	status, begin := fmt.Sprintf("  %-5s ", word), fmt.Sprintf("%-14s ", id)
	indent := length(status + begin)
	room := max(s.tableWidth()-indent-length(end)-1, 1)
	if s.isTerminal() && length(title) > room {
		title = string([]rune(title)[:room-1]) + "…"
	}
	s.print(st, status)
	for _, line := range wrap(words(title), room, room) {
		s.print(plain, strings.TrimRight(fmt.Sprintf("%s%-*s %s", begin, room, line, end), " ")+"\n")
		begin, end = strings.Repeat(" ", indent), ""
	}
}
