package rafttest_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	raft "raftkv/part3-persistence"
	"raftkv/rafttest"
)

func TestDescribeIsShortAndPrintable(t *testing.T) {
	text := rafttest.Describe(raft.AppendEntriesArgs{Entries: slices.Repeat([]raft.LogEntry{{Command: []byte("a\x00\n")}}, 154)})
	require.Regexp(t, `^AppendEntriesArgs Entries=\[(a\\x00\\n ){20}and 134 more\]$`, text)
}
