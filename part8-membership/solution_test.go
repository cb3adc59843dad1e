package raft

// The lab does not ship this file, because it tests choices that a correct solution can make differently.

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOurLeaderIgnoresARemovedServer(t *testing.T) {
	cm := newServer()
	require.Equal(t, &NotLeaderError{Term: 1}, step(cm, ChangeConfiguration{founders}).ChangeErr)
	elect(cm)
	replicateTo(cm, 2)
	step(cm, ChangeConfiguration{[]ServerID{1, 2}})
	replicateTo(cm, 2)
	require.Empty(t, step(cm, yesFrom(cm, 3)))
	require.NotContains(t, cm.matchIndex, ServerID(3))
}
