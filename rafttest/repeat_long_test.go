//go:build long

package rafttest_test

import (
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// failingTests is a package whose tests all fail.
const failingTests = "raftkv/rafttest/testdata/failing"

// shell returns a function that runs a command in a shell, and returns its output. The command must fail.
func shell(t *testing.T) func(t *testing.T, command string) string {
	if _, err := exec.LookPath("sh"); err != nil {
		t.Skip("the printed command needs a shell that knows single quotes")
	}
	buildCache, err := exec.CommandContext(t.Context(), "go", "env", "GOCACHE").Output()
	require.NoError(t, err)
	env := []string{"XDG_CACHE_HOME=" + t.TempDir(), "GOCACHE=" + strings.TrimSpace(string(buildCache))} // a failed test saves its run
	return func(t *testing.T, command string) string {
		cmd := exec.CommandContext(t.Context(), "sh", "-c", command)
		cmd.Env = append(cmd.Environ(), env...)
		out, err := cmd.CombinedOutput()
		require.Error(t, err, "%s\n%s", command, out)
		return string(out)
	}
}

var (
	failedTest     = regexp.MustCompile(`--- FAIL: (\S+) \(\S+\)\n\s+\S+\.go:\d+: `)
	printedCommand = regexp.MustCompile(`(?m)^\s+(go test .*)$`)
)

// failedTests returns the names of the tests that have reported a failure of their own.
func failedTests(output string) (names []string) {
	for _, match := range failedTest.FindAllStringSubmatch(output, -1) {
		names = append(names, match[1])
	}
	return names
}

func TestThePrintedCommandRepeatsTheFailure(t *testing.T) {
	run := shell(t)
	out := run(t, "go test -tags=first,second "+failingTests+" -skip TestRarely")
	names, commands := failedTests(out), printedCommand.FindAllStringSubmatch(out, -1)
	require.Len(t, names, 14, out)
	require.Len(t, commands, len(names), out)
	for i, name := range names {
		again := run(t, commands[i][1])
		require.Equal(t, []string{name}, failedTests(again), "%s\n%s", commands[i][1], again)
	}
	for _, unchanged := range []string{`'^TestNames$/^v1.2$' -rafttest.seed=1`, `'^TestSeeds$' -rafttest.seed=3`} {
		require.Contains(t, out, failingTests+" -run "+unchanged+"\n")
	}
}

func TestThePrintedCommandTriesAgainIfTheRaftDependsOnChance(t *testing.T) {
	run := shell(t)
	out := run(t, "go test "+failingTests+" -run TestRarely -count=20")
	command := printedCommand.FindStringSubmatch(out)
	require.NotNil(t, command, out)
	require.Equal(t, []string{"TestRarely"}, failedTests(run(t, command[1])), "it stops at the first failure")
}
