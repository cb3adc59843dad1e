package grade

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/internal/labs"
	"raftkv/internal/labs/judge"
)

// The reports can come from marks that an earlier run has stored as JSON.
func TestReportsShowTheClueAndTheLastStep(t *testing.T) {
	failed := labs.Result{
		ID: "election/1", Status: labs.Fail, Property: "no leader", Event: "a timer fires", LastStep: true,
		Clue: &judge.Clue{Property: "the rule", Event: "Term=0", Replay: "the command"},
	}
	explained := labs.Result{ID: "votes/1", Status: labs.Fail, Property: "a rule", Account: judge.Account{When: "a request", Got: "<b>", Want: "a vote"}}
	var stored, gradescope bytes.Buffer
	require.NoError(t, Class{Part: "part1", Marks: []Mark{{Login: "ada", Checks: []labs.Result{failed, explained}}}}.WriteJSON(&stored))
	require.Contains(t, stored.String(), `"event": "a timer fires"`)
	class, err := ReadJSON(&stored)
	require.NoError(t, err)

	require.NoError(t, class.Marks[0].WriteGradescope(&gradescope))
	pages := t.TempDir()
	require.NoError(t, class.WriteHTML(pages))
	page, err := os.ReadFile(filepath.Join(pages, "ada.html"))
	require.NoError(t, err)
	for _, report := range []string{gradescope.String(), string(page)} {
		require.Regexp(t, `(?s)last step.*a timer fires.*a clue.*the rule.*Term=0.*the command`, report)
		require.Regexp(t, `(?s)a rule.*when.*a request.*got.*want.*a vote`, report)
	}
	require.Contains(t, string(page), "&lt;b&gt;")
}

func TestASummarySaysHowAClusterBrokeItsRule(t *testing.T) {
	var m Mark
	m.Checks = []judge.Result{{ID: "election/1", Status: judge.Fail, Property: "Commit rule", LastStep: true, Account: judge.Account{Got: "no majority"}}}
	require.Contains(t, m.Summary(), "election/1: Commit rule: no majority")
}
