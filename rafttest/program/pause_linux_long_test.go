//go:build long && linux

package program_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/rafttest/program"
)

// The program suspends the test for longer than the limit, as Ctrl-Z would, and answers only afterwards.
func TestAPauseOfTheTestIsNotTheProgramsFault(t *testing.T) {
	limits := program.DefaultLimits()
	limits.Answer = 5 * time.Second
	const script = "read -r line; kill -STOP $PPID; sleep 6; kill -CONT $PPID; sleep 0.1; echo true"
	p := program.Program{Args: []string{"sh", "-c", script}, Limits: limits}
	defer p.Close()
	var answer bool
	require.NotPanics(t, func() { p.Run().Ask("event", &answer) })
	require.True(t, answer)
}
