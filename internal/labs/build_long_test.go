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

// A lab cannot import os, and fmt.Println is redirected only once main has started.
func TestAdviceForAPrintInInitWorks(t *testing.T) {
	l, dir := load(t, "part1"), solved(t, "part1")
	checkWith := func(code string) (Result, string) {
		require.NoError(t, module{path.Join(l.Dir, "prints.go"): []byte("package raft\n" + code)}.write(dir))
		return firstCheck(t, l, dir)
	}
	result, _ := checkWith(`import "fmt"; func init() { fmt.Println("from init") }`)
	require.Contains(t, result.Property, "use the built-in println")

	result, trace := checkWith(`func init() { println("from init") }`)
	require.Empty(t, result.Property)
	require.Contains(t, trace, "from init")
}
