package main

import (
	"errors"

	"raftkv/internal/labs/turns"
	raft "raftkv/part7-reads"
	"raftkv/part7-reads/kvservice"
)

// getOverlapsApply reports whether a get can finish while the service holds its lock to apply an entry,
// which would be a data race. To detect this in every run, it starts the get while the service is in the
// middle of applying an entry, paused in its call of Compact.
func getOverlapsApply() (overlaps bool) {
	rs := &stoppingRaft{}
	kvs := kvservice.NewVirtual(1, rs, 1)
	put := func() { kvs.Start(kvservice.Command{Kind: kvservice.CommandPut, Key: "x"}) }
	get := func() { kvs.Start(kvservice.Command{Kind: kvservice.CommandGet, Key: "x"})() }
	rs.inCompact = func() {
		if !closed(turns.Meanwhile(get)) {
			return // the get is waiting for the lock, as it should
		}
		// A correct service can release its lock before it calls Compact. In that case a put finishes,
		// too, so only a get that finishes without the put shows the bug. The put goes first, because
		// a waiting writer also blocks a get that takes only a read lock.
		putDone := turns.Meanwhile(put)
		getDone := turns.Meanwhile(get)
		overlaps = overlaps || closed(getDone) && !closed(putDone)
	}
	for index := range raft.Index(3) {
		kvs.Apply(raft.CommitEntry{Index: index + 1, Term: 1, Kind: raft.EntryEmpty})
		// Let the blocked calls finish, or the next Apply could overtake them and make them wait again.
		turns.Settle()
	}
	return overlaps
}

func closed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// stoppingRaft refuses commands, confirms each read at once, and calls inCompact for each snapshot.
type stoppingRaft struct{ inCompact func() }

func (*stoppingRaft) Submit([]byte) (raft.Index, raft.Term, error) {
	return 0, 0, errors.New("not the leader")
}

func (*stoppingRaft) ReadIndex() <-chan raft.ReadResult {
	answer := make(chan raft.ReadResult, 1)
	answer <- raft.ReadResult{Index: 1}
	return answer
}

func (r *stoppingRaft) Compact(raft.Index, []byte) { r.inCompact() }
