package store

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Every row of the table in docs/sessions.md is played, and gives what stands
// there: what happens, the status, the outcome.
func TestTableOfTheSessionsPage(t *testing.T) {
	page, err := os.ReadFile("../../docs/sessions.md")
	require.NoError(t, err)
	_, table, _ := strings.Cut(string(page), "## Rules\n")
	table, _, _ = strings.Cut(table, "\n- ")
	rows := regexp.MustCompile("(?m)^\\| ([^|]*) \\| ([^|]*) \\| ([^|]*) \\| ([^|]*) \\|$").FindAllStringSubmatch(table, -1)[2:]

	c := issued('C')
	first := Command{Kind: KindCAS, ClientID: c, RequestID: 5, AckedThrough: 4, Key: "x", CompareValue: "a", Value: "b"}
	const notCached = "r is recorded with the same fingerprint, but [its result is not cached](#cached-or-reported)"
	play := map[string]Command{
		"the session is unknown, and its ID is issued":                             appending(issued('Z'), 1, "x", "!"),
		"the session is unknown, its ID is chosen, and r > 1":                      appending("watch", 2, "x", "!"),
		"the session is unknown, r = 1 opens it, but there is no [place](#limits)": appending(NewKeyID("4"), 1, "x", "!"),
		"r ≤ Acked": appending(c, 4, "x", "!"),
		"r is recorded with the same fingerprint, and its result is cached": first,
		notCached:                                    first,
		"r is recorded with another fingerprint":     appending(c, 5, "x", "!"),
		"r > Acked + window":                         appending(c, 4+short.Window+1, "x", "!").inFlight(4),
		"r > Acked + 1, and there is no place for r": appending("laptop", 4, "x", "!").inFlight(0),
		"r is new, but the key does not have the version in `IfVersion`": {
			Kind: KindPut, ClientID: c, RequestID: 6, AckedThrough: 5, Key: "x", Value: "!", IfVersion: new(uint64(7)),
		},
		"r is new, but the new value is too large":            appending(c, 6, "x", strings.Repeat("!", int(short.ValueBytes))),
		"r is new, but an `/add` finds no integer in the key": {Kind: KindAdd, ClientID: c, RequestID: 6, AckedThrough: 5, Key: "x", Amount: 1},
		"r is new": appending(c, 6, "x", "!"),
	}
	require.Len(t, rows, len(play))
	for _, row := range rows {
		request, known := play[row[1]]
		require.True(t, known, row[1])
		settings := short
		settings.ReportDuplicates = row[1] == notCached
		l := newLogWith(t, settings)
		l.apply(opening(c))
		for i := range uint64(3) { // as many as there are places
			l.apply(appending(NewKeyID(fmt.Sprint(i)), 1, "y", ""))
			l.apply(appending("laptop", i+1, "y", "").inFlight(0))
		}
		l.set("x", "a")
		before := l.apply(first)
		require.True(t, before.Swapped)
		answers := []Result{l.apply(request), l.apply(request)}

		switch row[2] {
		case "nothing":
			require.Equal(t, "b", l.get("x"), row[1])
		case "the refusal is recorded":
			require.Equal(t, "b", l.get("x"), row[1])
			require.Equal(t, repeated(answers[0]), answers[1], row[1])
		case "the write is executed and recorded":
			require.Equal(t, "b!", l.get("x"), row[1])
			require.Equal(t, repeated(answers[0]), answers[1], row[1])
		default:
			t.Fatalf("unknown effect: %s", row[2])
		}
		if row[3] == "as the first time, with `Duplicate`" {
			require.Equal(t, repeated(before), answers[0])
			require.Equal(t, "as the first time", row[4])
			continue
		}
		if row[4] == "as the first time" {
			row[4] = "`" + string(before.Outcome) + "`"
		}
		require.Equal(t, row[3], "`"+string(answers[0].Status)+"`", row[1])
		require.Equal(t, row[4], "`"+string(answers[0].Outcome)+"`", row[1])
	}
}
