package rafttest_test

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	raft "raftkv/part3-persistence"
	part8 "raftkv/part8-membership"
	"raftkv/rafttest"
	"raftkv/rafttest/part6"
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

// logKeeper is a test that keeps its log.
type logKeeper struct {
	*testing.T
	log strings.Builder
}

func (k *logKeeper) Logf(format string, args ...any) { fmt.Fprintf(&k.log, format+"\n", args...) }

func TestOnlyATraceShowsWhatTheServiceLogs(t *testing.T) {
	trace := flag.Lookup("rafttest.trace").Value
	defer func(was string) { require.NoError(t, trace.Set(was)) }(trace.String())
	run := func(traced string) string {
		require.NoError(t, trace.Set(traced))
		k := &logKeeper{T: t}
		c := rafttest.NewKV(k, 1, part6.NewService)
		for range 8 {
			c.Client().Put("x", "1")
		}
		c.RestartAll()
		return k.log.String()
	}
	require.NotContains(t, run("false"), "[kv")
	require.Regexp(t, `commitIndex 2\n +\[kv 1\] entry 2(?s:.*)starts.*\n +\[kv 1\] .*snapshot`, run("true"))
}
