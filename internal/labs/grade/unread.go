package grade

// A file that cannot be read may hold the student's work, or a newer version of it. So without that file, only full points
// are final.

import (
	"slices"
	"strconv"

	"raftkv/internal/labs"
)

// unreadRemedy is for both teachers and students, because Gradescope shows it to the student.
const unreadRemedy = "replace each such archive or link with its files, or delete it if it is not part of the work"

// unreadWith returns a sentence for each unread file that matters if the readable files earn these points.
func (w work) unreadWith(points int) []string {
	if points == 0 {
		return slices.Concat(w.unread, w.links)
	}
	return w.unread
}

// withUnread returns the mark of a whole submission, given the mark of its readable files and a sentence for each other file.
func (m Mark) withUnread(unread []string) Mark {
	switch {
	case len(unread) == 0:
	case m.Points == m.Max:
		m.Remarks = slices.Concat(unread, m.Remarks)
	default:
		m.Status, m.Unread, m.Key = NotFinal, true, ""
		m.Notes = slices.Concat(unread, []string{"this is not a grade; " + unreadRemedy}, without(m.Notes, unread))
	}
	return m
}

// Score returns the points as a table shows them.
func (m Mark) Score() string { return m.shown(m.Points) }

// ScoreOf returns the points of one of the mark's checks as a table shows them.
func (m Mark) ScoreOf(r labs.Result) string { return m.shown(r.Points) }

// shown returns "?" instead of points that leave out an unread file, so that no lookup takes them for a grade.
func (m Mark) shown(points int) string {
	if m.Unread {
		return "?"
	}
	return strconv.Itoa(points)
}
