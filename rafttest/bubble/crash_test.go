package bubble_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/rafttest"
	"raftkv/rafttest/bubble"
)

// hooked is an echo that runs a hook in its bubble whenever it gets a command.
type hooked struct {
	echo
	hook func()
}

func (h *hooked) Submit([]byte) (index, term int) {
	h.hook()
	return 0, 0
}

// One bubble cannot call into another, so Crash must not ask the other server for anything.
func TestAHookCanCrashAnotherServer(t *testing.T) {
	var c *rafttest.Cluster
	c = rafttest.New(t, 2, bubble.Start(func(*bubble.Server, *struct{}) *hooked {
		return &hooked{hook: func() { c.Crash(c.Server(2)) }}
	}))
	c.Server(1).Submit("x")
	require.False(t, c.Server(2).Running())
}
