package judge

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"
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
