package demo

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/cmd/raftkv/page"
	"raftkv/kvservice/store"
	"raftkv/raft"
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
	shown, first := showLog(page.Server{}, 1, log.Entries)
	require.Equal(t, []page.Entry{{Term: 1, Text: "put k v"}, {Term: 1, Text: "tick", More: 99}, {Term: 2, Text: "tick"}}, shown)
	require.Equal(t, 1, first)

	for range shownEntries - 2 {
		log.Entries = append(log.Entries, raft.LogEntry{Term: 2, Kind: raft.EntryEmpty})
	}
	shown, first = showLog(page.Server{}, 1, log.Entries)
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
	r, onDisk := newRecording(t), entries[:0]
	commits := func(id raft.ServerID, index int) []string {
		server, state := newReporter(id), store.New()
		server.Saved(raft.Save{CurrentTerm: 1, FirstIndex: 1, Entries: onDisk})
		server.Saved(raft.Save{CurrentTerm: 1, FirstIndex: 1, Entries: entries})
		for _, e := range entries[:index] {
			entry := raft.CommitEntry{Index: state.AppliedIndex() + 1, Term: e.Term, Kind: e.Kind, Command: e.Command}
			applied, err := state.Apply(entry)
			require.NoError(t, err)
			server.Applied(entry, applied, state)
		}
		r.hear(server)
		_, texts := r.toldSoFar()
		return texts
	}
	require.Empty(t, commits(1, 5))
	require.Equal(t, []string{"The key basket has expired. Each server deletes it when it applies entry 6, which carries the leader’s time."}, commits(1, 6))
	require.Empty(t, commits(2, 6))
	require.Equal(t, []string{"The keys a and b have expired. A server that has applied entry 7 has deleted them."}, commits(3, 7))

	r, onDisk = newRecording(t), entries
	require.Empty(t, commits(1, 7), "that happened in an earlier demo with the same folder")
	require.Contains(t, newExpiry([]string{"a", "b", "c", "d", "e"}).text(9), "a, b, c and 2 more have expired")
}

// After any series of appends and truncations, the page shows the end of the real log.
func TestShownLogFollowsEverySave(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var log []raft.LogEntry
	var s page.Server
	for i := range 500 {
		kept := max(0, len(log)-random.IntN(2)*random.IntN(20))
		log = log[:kept]
		for range 1 + random.IntN(20) {
			log = append(log, logOf(raft.Term(1+i/3), []store.Command{tickAt(1), {Kind: store.KindDelete, Key: "k"}}[random.IntN(2)])...)
		}
		s.Log, s.First = showLog(s, kept+1, log[kept:])
		want, first := showLog(page.Server{}, s.First, log[s.First-1:])
		require.NotEmpty(t, want)
		require.Equal(t, page.Server{First: first, Log: want}, s)
	}
}

func TestTextsAreShortAndPrintable(t *testing.T) {
	for value, want := range map[string]string{
		"": "", "pen;": "pen;", "a\nb\u202e": "a·b· (6 B)", "\xff\xfe": "(binary, 2 B)", "a\x00": "(binary, 2 B)",
		strings.Repeat("é", 1000) + "end": "éééééééééééééé…ééééééend (2003 B)",
	} {
		require.Equal(t, want, briefValue(value))
	}
	long := strings.Repeat("x", 1000)
	for kind := store.KindSettings; (&store.Command{Kind: kind}).Format() != 0; kind++ {
		put := store.Command{Kind: store.KindPut, Key: long, Value: long}
		require.Less(t, len(showCommand(store.Command{Kind: kind, Key: long, Value: long, CompareValue: long, Operations: []store.Command{put, put}})), 200)
	}
	for _, path := range []string{"/put", "/get", "/cas", wishExpire, wishLock, wishUnlock, wishGuarded} {
		r, err := (&tab{lock: long, token: 1}).request(wish{Path: path, Key: long, Value: long, Expect: long})
		require.NoError(t, err)
		short, sentence := r.outcome(1, answer{RespStatus: "OK", KeyFound: true, Value: long})
		require.Less(t, len(r.text+short+sentence), 300, path)
		require.NotContains(t, strings.ToLower(sentence), "you", "every tab gets this sentence")
	}
	require.Equal(t, "Idempotency-Key order-7", showRequest("\xfforder-7", 1))
}
