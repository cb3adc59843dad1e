package main

import (
	"syscall"
	"testing"

	"github.com/hashicorp/raft"
	"github.com/stretchr/testify/require"
)

// refusingSink is a sink on a full disk.
type refusingSink struct {
	raft.SnapshotSink
	cancelled bool
}

func (*refusingSink) Write([]byte) (int, error) { return 0, syscall.ENOSPC }

func (s *refusingSink) Cancel() error {
	s.cancelled = true
	return nil
}

func TestPersistReportsAFailedWrite(t *testing.T) {
	sink := new(refusingSink)
	require.ErrorIs(t, account{Balance: 5}.Persist(sink), syscall.ENOSPC)
	require.True(t, sink.cancelled)
}
