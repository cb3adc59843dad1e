//go:build long

package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/internal/bugs"
)

func TestTryABugThatOnlyTheSimulatorFinds(t *testing.T) {
	out, err := lab(t, "zoo", "try", "half-a-transaction")
	require.NoError(t, err, out)
	require.Regexp(t, `(?s)^--- kvservice/store/txn.go\n.*\nseed \d+: [^\n]*the model has`, out)
	require.NotContains(t, out, "exit status")
}

const testsOfAStudent = `package sum

import (
	"testing"
	"time"
)

func check(t *testing.T) {
	if Sum(1, 2) != 3 {
		t.Fatal("wrong sum")
	}
}

func TestSum(t *testing.T)          { check(t) }
func TestSumAlwaysFails(t *testing.T) { t.Fail() }
func TestPanics(t *testing.T)       { panic("always") }
func TestHangs(t *testing.T)        { time.Sleep(time.Hour) }
func TestSkipped(t *testing.T)      { t.Skip() }
func TestSkippedLater(t *testing.T) { check(t); t.Skip() }
func TestTable(t *testing.T)        { t.Run("small numbers", check) }

var runs int

func TestFlaky(t *testing.T) {
	check(t)
	if runs++; runs == 20 {
		t.Fatal("bad luck")
	}
}
`

func TestTryCreditsOnlyATestThatPassesWithoutTheBug(t *testing.T) {
	root := t.TempDir()
	require.NoError(t, os.Mkdir(filepath.Join(root, "sum"), 0o700))
	for name, text := range map[string]string{
		"go.mod":          "module raftkv\n\ngo 1.26\n",
		"sum/sum.go":      "package sum\n\nfunc Sum(a, b int) int {\n\treturn a + b\n}\n",
		"sum/sum_test.go": testsOfAStudent,
	} {
		require.NoError(t, os.WriteFile(filepath.Join(root, name), []byte(text), 0o600))
	}
	change, err := bugs.ParseChange("--- sum/sum.go\n-\treturn a + b\n+\treturn a - b\n")
	require.NoError(t, err)
	t.Setenv("GOFLAGS", "-timeout=3s")

	const failsAnyway, missed = "does not pass without the bug", "the test did not find the bug"
	for test, want := range map[string]string{
		"TestSum":                 "",
		"TestTable/small numbers": "",
		"TestSumAlwaysFails":      failsAnyway,
		"TestFlaky":               failsAnyway,
		"TestPanics":              failsAnyway,
		"TestHangs":               failsAnyway,
		"TestSkippedLater":        failsAnyway,
		"TestSum/missing":         failsAnyway,
		"TestSkipped":             missed,
		"TestMissing":             missed,
		"TestSum.*":               missed, // a name is not a pattern
	} {
		t.Run(test, func(t *testing.T) {
			var out strings.Builder
			probe := bugs.Probe{Package: "sum", Test: test} // a name from the bug's page earns no trust
			err := tryBug(t.Context(), &out, root, bugs.Bug{Name: "minus", Change: change, Probes: []bugs.Probe{probe}}, probe, true)
			require.Equal(t, want == "", strings.HasSuffix(out.String(),
				"\n"+test+" finds the bug minus: it fails with the bug, and passes 20 times in a row without it.\n"), out.String())
			if want == "" {
				require.NoError(t, err, out.String())
			} else {
				require.ErrorContains(t, err, want, out.String())
			}
		})
	}
}

func TestTryPlantsTheBugDespiteCoverageFlags(t *testing.T) {
	for _, flag := range []string{"-coverpkg=./part1-election", "-coverprofile=" + filepath.Join(t.TempDir(), "c.out")} {
		t.Setenv("GOFLAGS", flag)
		out, err := lab(t, "zoo", "try", "double-vote", "part1-election")
		require.NoError(t, err, out)
		require.Contains(t, out, "--- FAIL", flag)
	}
}

func TestOverlayNeverBuildsTheHealthyCode(t *testing.T) {
	dir := t.TempDir()
	out, err := lab(t, "zoo", "overlay", "double-vote", "--out", dir)
	require.NoError(t, err, out)
	for flag, want := range map[string]string{"-cover=false": "--- FAIL", "-cover": "an-overlay-does-not-work-with-cover.go"} {
		test := exec.CommandContext(t.Context(), "go", "test", "-C", "../..", flag, "-modfile", "overlay.mod",
			"-overlay", filepath.Join(dir, "overlay.json"), "./part1-election")
		printed, err := test.CombinedOutput()
		require.Error(t, err, "%s", printed)
		require.Contains(t, string(printed), want)
	}
}
