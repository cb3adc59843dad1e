//go:build long

package labs

import (
	"path"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/internal/labs/judge"
)

// firstCheck runs a lab's first check on the code in dir, and returns the result and the trace.
func firstCheck(t *testing.T, l Lab, dir string) (Result, string) {
	t.Helper()
	var verdict Verdict
	var trace strings.Builder
	require.NoError(t, l.WithProgram(t.Context(), dir, func(binary string) (err error) {
		id := l.Checks[0].ID
		if verdict, err = l.Judge(t.Context(), binary, judge.Options{Only: id}); err != nil {
			return err
		}
		return l.Show(t.Context(), binary, id, 1, &trace)
	}))
	return verdict.Checks[0], trace.String()
}

func TestInstrumentationInGOFLAGSDoesNotAffectAChecksResult(t *testing.T) {
	l, dir := load(t, "part1"), solved(t, "part1")
	const header = "func (cm *ConsensusModule) startElection() {"
	edit(t, dir, "part1-election/election.go", header, header+`panic("the student's code")`)
	for _, flag := range []string{"-race", "-msan", "-asan", "-cover", "-covermode=atomic"} {
		t.Run(flag, func(t *testing.T) {
			t.Setenv("GOFLAGS", flag)
			result, _ := firstCheck(t, l, dir)
			require.Contains(t, result.Property, "the student's code")
		})
	}
}

func TestALabCanPrintDuringInitialisation(t *testing.T) {
	const prints = `
import "fmt"

var _, _ = fmt.Println("from a variable")

func init() { fmt.Println("from init") }
`
	for _, part := range Parts() {
		t.Run(part, func(t *testing.T) {
			l, dir := load(t, part), solved(t, part)
			for _, folder := range l.Folders() {
				clause := "package raft\n"
				if folder != "." {
					clause = "package " + folder + "\n"
				}
				require.NoError(t, module{path.Join(l.Dir, folder, "prints.go"): []byte(clause + prints)}.write(dir))
			}
			result, trace := firstCheck(t, l, dir)
			require.Empty(t, result.Property)
			require.Contains(t, trace, "from a variable")
			require.Contains(t, trace, "from init")
		})
	}
}
