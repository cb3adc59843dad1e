package raft

// The lab does not ship this file, because it tests choices that a correct solution can make differently.

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOurLeaderForgetsFailedReads(t *testing.T) {
	cm := newLeader()
	require.Empty(t, step(cm, Message{3, 1, RequestVoteArgs{Term: 9, CandidateID: 3}}))
	step(cm, Read{ID: 7})
	failed := &NotLeaderError{Term: cm.currentTerm}
	require.Equal(t, []ReadResult{{ID: 7, Err: failed}}, step(cm, ContactTimeout{}).Reads)
	require.Equal(t, []ReadResult{{ID: 8, Err: failed}}, step(cm, Read{ID: 8}).Reads)
	require.Empty(t, cm.reads.waiting)
}
