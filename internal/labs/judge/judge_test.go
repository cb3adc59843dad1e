package judge

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/internal/gotool"
)

// A lab repeats only checks that exist, in a check that exists.
func TestRepeats(t *testing.T) {
	for in, checks := range repeats {
		require.Contains(t, functions[in.part], in.id)
		for _, c := range checks {
			require.Contains(t, functions[c.part], c.id)
			require.Less(t, c.part, in.part)
		}
	}
}

// Each check of a checks.txt has a function, and each function has a check.
func TestFunctions(t *testing.T) {
	for part, functions := range functions {
		text, err := os.ReadFile("../" + part + "/checks.txt")
		require.NoError(t, err)
		checks, err := ParseChecks(string(text))
		require.NoError(t, err, part)
		require.Len(t, functions, len(checks), part)
		for _, c := range checks {
			require.Contains(t, functions, c.ID, part)
		}
	}
}

func TestAServerThatTheSystemCannotStartCostsNoPoints(t *testing.T) {
	missing := []string{filepath.Join(t.TempDir(), "program.exe")}
	for _, id := range []string{"alone/1", "votes/1"} { // a cluster, and a single server
		v, err := Run(t.Context(), missing, "part1", []Check{{ID: id, Points: 2, Seeds: 1}}, Options{})
		require.ErrorIs(t, err, gotool.ErrSetup)
		require.Empty(t, v.Checks)
	}
}

// A panic can be in the present lab's code, also if the check that causes it is from an earlier lab.
func TestOnlyABrokenRuleNamesAnEarlierLab(t *testing.T) {
	earlier := origin{"part2", "commit/1"}
	rule := &T{part: "part3", origin: earlier, failed: true, mistake: mistake{property: "Commit rule"}}
	rule.nameOrigin()
	require.Equal(t, "Commit rule (from lab 2)", rule.property)

	panicked := &T{part: "part3", origin: earlier, failed: true, unfinished: true, mistake: mistake{property: "server 1 has panicked"}}
	panicked.nameOrigin()
	require.Equal(t, "server 1 has panicked", panicked.property)
	require.Zero(t, panicked.origin, "the hint is that of the present check")
}
