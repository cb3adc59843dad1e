//go:build long

package anyraft

import (
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// rafttest.Conformance finds each bug that "raftlab test" finds in the sample, at its default seeds.
func TestConformanceFindsPlantedBugs(t *testing.T) {
	program := filepath.Join(t.TempDir(), "core.exe")
	out, err := exec.CommandContext(t.Context(), "go", "test", "-c", "-o", program, "./testdata/core").CombinedOutput()
	require.NoError(t, err, "%s", out)
	cache := t.TempDir()
	run := func(bug, test string) (string, error) {
		cmd := exec.CommandContext(t.Context(), program, "-test.failfast", "-test.run", test)
		cmd.Env = append(os.Environ(), "PLANTED="+bug, "XDG_CACHE_HOME="+cache, "GOMAXPROCS=1")
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	verdict := regexp.MustCompile(`(?m)^panic: runtime error: (index|slice)|\.go:\d+: [A-Z][^:\n]+:`)
	for _, bug := range slices.Sorted(maps.Keys(planted)) {
		test := "TestPlain"
		if strings.Contains(bug, "snapshot") {
			test = "TestSnapshots"
		}
		found := map[string]int{}
		for range *rounds {
			out, err := run(bug, test)
			assert.Error(t, err, "%s is missed", bug)
			assert.Regexp(t, verdict, out, bug)
			found[verdict.FindString(out)]++
		}
		t.Log(bug, found)
	}
	text, err := run("", ".")
	require.NoError(t, err, text)
}
