//go:build long

package program_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/rafttest/program"
)

func TestStepThatNeverEndsNamesItsLine(t *testing.T) {
	limits := program.DefaultLimits()
	limits.CPU, limits.Answer = time.Second, 10*time.Second
	const line = ` \(program/program_test.go:\d+\)`
	require.Regexp(t, `It is in locksTwice`+line, elect(t, "locks twice", limits))
	require.Regexp(t, `never return\? It is in loopsAndCalls`+line, elect(t, "loops in a step", limits))
	require.Regexp(t, `It is in loopsAndCalls`+line, elect(t, "loops in an iterator", limits))
	require.Regexp(t, `itself without end`+line, elect(t, "recurses", limits))
	require.Empty(t, elect(t, "is slow", program.DefaultLimits()), "the watchdog's lines are not answers")
}
