package demo

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/cmd/raftkv/page"
	"raftkv/kvservice/store"
	"raftkv/raft"
	"raftkv/raft/storage"
)

func logOf(term raft.Term, commands ...store.Command) (entries []raft.LogEntry) {
	for _, c := range commands {
		entries = append(entries, raft.LogEntry{Term: term, Kind: raft.EntryCommand, Command: c.Encode()})
	}
	return entries
}

func tickAt(ms store.LogTime) store.Command { return store.Command{Kind: store.KindTick, Stamp: ms} }

func TestTicksDoNotPushOtherEntriesOut(t *testing.T) {
	log := raft.PersistentState{Entries: logOf(1, store.Command{Kind: store.KindPut, Key: "k", Value: "v"})}
	for range 100 {
		log.Entries = append(log.Entries, logOf(1, tickAt(1))...)
	}
	log.Entries = append(log.Entries, logOf(2, tickAt(2))...)
	shown, first := showLog(log)
	require.Equal(t, []page.Entry{{Term: 1, Text: "put k v"}, {Term: 1, Text: "tick", More: 99}, {Term: 2, Text: "tick"}}, shown)
	require.Equal(t, 1, first)

	for range shownEntries - 2 {
		log.Entries = append(log.Entries, raft.LogEntry{Term: 2, Kind: raft.EntryEmpty})
	}
	shown, first = showLog(log)
	require.Len(t, shown, shownEntries)
	require.Equal(t, 99, shown[0].More)
	require.Equal(t, 2, first)
}

func TestEachKindOfCommandHasWords(t *testing.T) {
	exists := func(kind store.Kind) bool { return (&store.Command{Kind: kind}).Format() != 0 }
	for kind := store.KindSettings; exists(kind); kind++ {
		require.NotEqual(t, "unknown command", showCommand(store.Command{Kind: kind}),
			"add a case for kind %d to showAction in cmd/raftkv/internal/demo/entries.go", kind)
	}
	guarded := []store.Command{{Kind: store.KindCheck, Key: "door", IfVersion: new(uint64(13))}, {Kind: store.KindPut, Key: "room", Value: "mine"}}
	for want, c := range map[string]store.Command{
		"if door has version 13: put room mine":     {Kind: store.KindTxn, Operations: guarded},
		"if door is absent: put door you (TTL 8 s)": {Kind: store.KindPutTTL, Key: "door", Value: "you", TTLMillis: 8000, IfVersion: new(uint64(0))},
		`if k holds "a": put k b`:                   {Kind: store.KindCAS, Key: "k", CompareValue: "a", Value: "b"},
	} {
		require.Equal(t, want, showCommand(c))
	}
}

// The page reports an expiry when the entry that causes it is committed, and only once.
func TestRecorderTellsAnExpiry(t *testing.T) {
	put := func(key string, ttl uint64) store.Command {
		return store.Command{Kind: store.KindPutTTL, Stamp: 1, Key: key, Value: "v", TTLMillis: ttl}
	}
	entries := logOf(1, store.Command{Kind: store.KindSettings, Settings: store.DefaultSettings()},
		put("basket", 1000), put("a", 2000), put("b", 2000), tickAt(900), tickAt(1100),
		store.Command{Kind: store.KindPut, Stamp: 2100, Key: "stays", Value: "v"})
	folder := t.TempDir()
	r := &recording{recorder: newRecorder(folder, 3), t: t}
	for i := range r.disks {
		files, err := storage.Open(r.disks[i].dir, storage.Options{Identity: storage.Identity{Cluster: 1, ClusterName: "demo", Server: raft.ServerID(i + 1)}, SegmentBytes: 1 << 16})
		require.NoError(t, err)
		require.NoError(t, files.Save(raft.Save{CurrentTerm: 1, FirstIndex: 1, Entries: entries}))
		require.NoError(t, files.Close())
	}
	commits := func(server, index int) []string {
		line, err := json.Marshal(report{At: r.at(1), Saved: 7, Server: page.Server{ID: server, State: "follower", Term: 1, Commit: index}})
		require.NoError(t, err)
		r.report(line)
		r.disks[server-1].next = r.began // it can read at once
		_, texts, _ := r.told(100)
		return texts
	}
	require.Empty(t, commits(1, 5))
	require.Equal(t, []string{"The key basket has expired. Each server deletes it when it applies entry 6, which carries the leader’s time."}, commits(1, 6))
	require.Empty(t, commits(2, 6))
	require.Equal(t, []string{"The keys a and b have expired. A server that has applied entry 7 has deleted them."}, commits(3, 7))

	r.recorder = newRecorder(folder, 3)
	require.Empty(t, commits(1, 7), "that happened in an earlier demo with the same folder")
	require.Contains(t, expiryText([]string{"a", "b", "c", "d", "e"}, 9), "a, b, c and 2 more have expired")
}
