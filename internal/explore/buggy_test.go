package explore

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/cmd/raftkv/page"
	"raftkv/internal/figure"
	"raftkv/kvservice/store"
	raft3 "raftkv/part3-persistence"
	"raftkv/raft"
	"raftkv/rafttest"
	"raftkv/rafttest/part3"
)

// The code in a picture can be a reader's. These tests check that the picture does not claim what that code has not done.

// storyWithDisk tells a run of part 3 in which a restarted server finds its saved state changed by forget.
func storyWithDisk(t *testing.T, orders string, forget func(*raft3.PersistentState)) string {
	start := func(id raft3.ServerID, peers []raft3.ServerID, disk *raft3.MapStorage) (part3.Node, rafttest.Effects) {
		saved, err := disk.Load()
		require.NoError(t, err)
		forget(&saved)
		require.NoError(t, disk.Save(raft3.Save{CurrentTerm: saved.CurrentTerm, VotedFor: saved.VotedFor, FirstIndex: 1, Entries: saved.Entries}))
		return part3.NewNode(id, peers, disk)
	}
	l, err := parseLink("part=part3&seed=5&do=" + orders)
	require.NoError(t, err)
	l.part.start = func(t rafttest.TB, seed uint64, n int) (*rafttest.Cluster, *rafttest.KV) {
		return rafttest.NewSeed(t, seed, n, start), nil
	}
	run, err := l.run()
	require.NoError(t, err)
	return story(run.Frames)
}

func TestRestartTellsWhatAServerHasLost(t *testing.T) {
	const afterVote, afterEntry = "1:timeout+3;3:crash+2;4:restart+2", "18:crash+2;19:restart+2"
	for _, c := range []struct {
		orders string
		forget func(*raft3.PersistentState)
		want   string
	}{
		{afterVote, func(*raft3.PersistentState) {}, "Server 2 restarts and reads its term, vote and log from disk."},
		{afterEntry, func(*raft3.PersistentState) {}, "Server 2 restarts and reads its term, vote and log from disk."},
		{afterVote, func(s *raft3.PersistentState) { *s = raft3.PersistentState{} }, "Server 2 restarts in term 0, although it was in term 1"},
		{afterVote, func(s *raft3.PersistentState) { s.VotedFor = 0 }, "Server 2 restarts, but has lost its vote in term 1."},
		{afterEntry, func(s *raft3.PersistentState) { s.Entries = nil }, "Server 2 restarts, but has lost its log from entry 1 on."},
	} {
		require.Contains(t, storyWithDisk(t, c.orders, c.forget), c.want)
	}
}

func TestNothingConflictsOnlyIfTheLogShowsIt(t *testing.T) {
	withLog := func(snapshot int, terms ...int) page.Server {
		return page.Server{Snapshot: snapshot, Log: rafttest.Map(terms, func(term int) page.Entry { return page.Entry{Term: term} })}
	}
	request := raft.AppendEntriesArgs{Term: 2, PrevLogIndex: 1, PrevLogTerm: 1, Entries: []raft.LogEntry{{Term: 2}}}
	const keeps = "keeps entry 3: nothing in the message conflicts"
	for name, c := range map[string]struct {
		was, now page.Server
		want     string
	}{
		"a delayed request":                  {withLog(0, 1, 2, 2), withLog(0, 1, 2, 2), keeps},
		"a request inside the snapshot":      {withLog(2, 0, 0, 2), withLog(2, 0, 0, 2), keeps},
		"a conflicting entry is kept":        {withLog(0, 1, 1, 1), withLog(0, 1, 1, 1), ""},
		"the entry after a conflict is kept": {withLog(0, 1, 1, 1), withLog(0, 1, 2, 1), ""},
		"the previous entry conflicts":       {withLog(0, 2, 2, 2), withLog(0, 2, 2, 2), ""},
		"an entry is appended twice":         {withLog(0, 1, 2), withLog(0, 1, 2, 2), ""},
	} {
		note, _ := figure.Exchange{Was: c.was, Now: c.now, Message: request, Reply: raft.AppendEntriesReply{Success: true}}.Decision()
		require.Equal(t, c.want, note, name)
	}
}

// The box comes from the log alone, so it is the same if the service executes the duplicate.
func TestDuplicateIsNotSaidToBeSkipped(t *testing.T) {
	l, err := parseLink("part=part5&seed=5&do=18:A+append+x+bar;26:message+lose+42")
	require.NoError(t, err)
	run, err := l.run()
	require.NoError(t, err)
	require.Contains(t, fmt.Sprint(run.Rows), "must skip entry 3: a duplicate of request A 1")
}

func TestAReadersOwnCommandKeepsItsName(t *testing.T) {
	text, by := ShortCommand([]byte(`{"Kind":"incr","Key":"visits","ClientID":1,"RequestID":1}`))
	require.Equal(t, "incr visits", text)
	require.Equal(t, "A 1", by)

	settings := store.Command{Kind: store.KindSettings, Settings: store.DefaultSettings()}
	text, _ = ShortCommand(settings.Encode())
	require.Equal(t, page.SettingsEntry, text)
}
