package rafttest_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/internal/parttest"
	raft "raftkv/part3-persistence"
	"raftkv/rafttest"
	"raftkv/rafttest/part2"
	"raftkv/rafttest/part3"
	"raftkv/rafttest/part5"
	"raftkv/rafttest/part6"
	"raftkv/rafttest/part8"
)

// editedIndex is the entry in which the tests plant an edit.
const editedIndex = 3

// failureAfterOverwrite runs a test that overwrites the bytes of an old command between two series of writes. ended
// reports whether the test's body ran to its end.
func failureAfterOverwrite(t *testing.T, part, before, after int) (failure string, ended bool) {
	failure = failureInWholeTest(t, func(t rafttest.TB) {
		overwriteBetweenWrites(t, part, before, after)
		ended = true
	})
	return failure, ended
}

func overwriteBetweenWrites(t rafttest.TB, part, before, after int) {
	c, write := startPart(t, part)
	for range before {
		write()
	}
	c.WaitAllEqual()
	c.Leader().Log()[editedIndex-1].Command[0] = '!' // these are the server's own bytes
	for range after {
		write()
	}
}

// startPart starts a cluster of part 2, 5, 6 or 8. The last two take a snapshot every five entries.
func startPart(t rafttest.TB, part int) (c *rafttest.Cluster, write func()) {
	var kv *rafttest.KV
	switch part {
	case 2:
		c = rafttest.NewSeed(t, 1, 3, part2.NewNode)
	case 5:
		kv = rafttest.NewKVSeed(t, 1, 3, part5.NewService)
	case 6:
		c = rafttest.NewSeed(t, 1, 3, part6.NewNode)
	case 8:
		kv = rafttest.NewKVSeed(t, 1, 3, part8.NewService)
	}
	if kv == nil {
		return c, func() { c.Commit("x=1") }
	}
	client := kv.Client()
	return kv.Cluster, func() { client.Put("x", "1") }
}

func TestOverwrittenCommandFailsTheNextWrite(t *testing.T) {
	for _, part := range []int{2, 5, 6, 8} {
		failure, ended := failureAfterOverwrite(t, part, 30, 1)
		require.Contains(t, failure, `Log matching: entry 3 of term 1 is "!`, "part %d", part)
		require.False(t, ended, "part %d", part)
	}
}

// editor wraps part 3, and has its own Log method, which shows an edited entry.
type editor struct {
	part3.Node
	edit *func(*rafttest.Entry)
}

func newEditor(id raft.ServerID, peerIDs []raft.ServerID, disk *raft.MapStorage) (editor, rafttest.Effects) {
	node, effects := part3.NewNode(id, peerIDs, disk)
	return editor{node, new(func(*rafttest.Entry))}, effects
}

func (n editor) plant(edit func(*rafttest.Entry)) { *n.edit = edit }

func (n editor) Log() []rafttest.Entry {
	log := n.Node.Log()
	if edit := *n.edit; edit != nil {
		edit(&log[editedIndex-1])
	}
	return log
}

// directEditor is an editor whose log is read one entry at a time, like that of a part.
type directEditor struct {
	editor
	parttest.EntrySource[directEditor]
}

func newDirectEditor(id raft.ServerID, peerIDs []raft.ServerID, disk *raft.MapStorage) (directEditor, rafttest.Effects) {
	node, effects := newEditor(id, peerIDs, disk)
	return directEditor{node, parttest.NewEntrySource(directEditor.entries)}, effects
}

func (n directEditor) entries() parttest.EntryAt {
	log := n.Log()
	return func(index int) (int, []byte, bool) {
		if index > len(log) {
			return 0, nil, false
		}
		return log[index-1].Term, log[index-1].Command, true
	}
}

// requireEditsAreFound replaces each field of an old entry in the leader's log after some writes.
func requireEditsAreFound[N interface {
	rafttest.Node
	plant(edit func(*rafttest.Entry))
}](t *testing.T, writes int, start rafttest.Start[raft.ServerID, raft.MapStorage, N]) {
	for want, edit := range map[string]func(*rafttest.Entry){
		`entry 3 of term 1 is "edited"`:             func(e *rafttest.Entry) { e.Command = []byte("edited") },
		`entry 3 of term 1 is "-"`:                  func(e *rafttest.Entry) { e.Command = nil },
		"counts its entry 3 of term 2 as committed": func(e *rafttest.Entry) { e.Term++ },
	} {
		failure := failureOf(1, func(t rafttest.TB) {
			c := rafttest.NewSeed(t, 1, 3, start)
			c.Commit(slices.Repeat([]string{""}, writes)...) // empty commands, which must not be confused with nil
			c.Leader().Node().(N).plant(edit)
			c.Submit("x=1")
		})
		require.Contains(t, failure, want)
	}
}

func TestEditedEntryIsFound(t *testing.T)    { requireEditsAreFound(t, 5, newDirectEditor) }
func TestAWrappersOwnLogIsUsed(t *testing.T) { requireEditsAreFound(t, 5, newEditor) }

func TestServerLogDoesNotChangeAfterItIsReturned(t *testing.T) {
	for _, c := range []*rafttest.Cluster{rafttest.New(t, 3, part3.NewNode), rafttest.New(t, 3, part6.NewNode)} {
		var logs, copies [][]rafttest.Entry
		keep := func(log []rafttest.Entry) { logs, copies = append(logs, log), append(copies, slices.Clone(log)) }
		for i := range 4 {
			old := c.WaitForLeader()
			keep(append(old.Log(), rafttest.At(0, 0, []byte("the caller's own"))))
			c.Isolate(old)
			lost := old.Submit("lost")
			keep(old.Log())
			c.Submit(fmt.Sprint("x=", i)).WaitCommitted()
			c.Heal()
			c.WaitAllEqual()
			require.True(t, lost.Lost())
		}
		require.Equal(t, copies, logs)
	}
}

func TestEditingAResultOfServerLogDoesNotAffectTheCluster(t *testing.T) {
	for _, c := range []*rafttest.Cluster{rafttest.New(t, 3, part3.NewNode), rafttest.New(t, 3, part6.NewNode)} {
		leader := c.WaitForLeader()
		for i := range 12 {
			earlier := leader.Log()
			c.Commit(fmt.Sprint("x=", i))
			want := slices.Clone(leader.Log())
			require.Greater(t, len(want), len(earlier))
			clear(earlier)
			require.Equal(t, want, leader.Log())
		}
	}
}

// stub is a wrapper without an adapter. It never sets a timer or sends a message.
type stub struct{ *part3.Node }

func (stub) Status() rafttest.Status { return rafttest.Status{State: "follower"} }
func (stub) Log() []rafttest.Entry   { return []rafttest.Entry{} }

func TestAWrapperCanEmbedANilAdapterAndReturnAnEmptyLog(t *testing.T) {
	c := rafttest.New(t, 1, func(raft.ServerID, []raft.ServerID, *raft.MapStorage) (stub, rafttest.Effects) {
		return stub{}, rafttest.Effects{}
	})
	require.Equal(t, []rafttest.Entry{}, c.Server(1).Log())
}

func TestAServiceLiteralWorksAsANode(t *testing.T) {
	c := rafttest.New(t, 1, func(id raft.ServerID, peerIDs []raft.ServerID, disk *raft.MapStorage) (part5.Service, rafttest.Effects) {
		node, effects := part3.NewNode(id, peerIDs, disk)
		return part5.Service{Node: node}, effects
	})
	require.Empty(t, c.Server(1).Log())
}
