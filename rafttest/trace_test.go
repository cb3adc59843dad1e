package rafttest_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	raft "raftkv/part3-persistence"
	part8 "raftkv/part8-membership"
	"raftkv/rafttest"
)

func TestDescribeIsShortAndPrintable(t *testing.T) {
	text := rafttest.Describe(raft.AppendEntriesArgs{Entries: slices.Repeat([]raft.LogEntry{{Command: []byte("a\x00\n")}}, 154)})
	require.Regexp(t, `^AppendEntriesArgs Entries=\[(a\\x00\\n ){20}and 134 more\]$`, text)
}

func TestDescribeShowsTheConfigurationOfAnEntry(t *testing.T) {
	joint := part8.Configuration{Voters: []part8.ServerID{1, 4}, OldVoters: []part8.ServerID{1, 2}}
	entries := []part8.LogEntry{{Kind: part8.EntryEmpty}, {Kind: part8.EntryConfiguration, Configuration: joint}, {Command: []byte("x=1")}}
	require.Equal(t, "AppendEntriesArgs Entries=[- {Voters:[1 4] OldVoters:[1 2]} x=1]", rafttest.Describe(part8.AppendEntriesArgs{Entries: entries}))
}
