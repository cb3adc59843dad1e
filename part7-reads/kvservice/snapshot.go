package kvservice

import (
	"encoding/json"
	"fmt"
	"maps"

	raft "raftkv/part7-reads"
)

// snapshot is all of the service's state that is computed from the log. The entries are deleted after
// a snapshot, so a server cannot rebuild any state that is missing here. Without
// LastRequestIDPerClient, a server that starts from the snapshot would take a retry for a new request,
// and carry it out a second time.
type snapshot struct {
	Data                   map[string]string
	LastRequestIDPerClient map[int64]int64
}

// compactIfDue gives Raft a snapshot if enough entries were applied since the last
// snapshot. index is the entry that was applied last. The caller holds kvs.mu, so the
// snapshot has exactly the state after that entry.
func (kvs *KVService) compactIfDue(index raft.Index) {
	if index >= kvs.snapshotIndex+max(kvs.SnapshotEvery, 1) {
		kvs.kvlog("takes a snapshot up to entry %d", index)
		kvs.snapshotIndex = index
		kvs.rs.Compact(index, kvs.takeSnapshot())
	}
}

// takeSnapshot returns the state as bytes.
func (kvs *KVService) takeSnapshot() []byte {
	data, err := json.Marshal(snapshot{
		Data:                   kvs.ds.data,
		LastRequestIDPerClient: kvs.lastRequestIDPerClient,
	})
	if err != nil {
		panic(fmt.Sprintf("kvservice: cannot encode a snapshot: %v", err))
	}
	return data
}

// restoreSnapshot replaces the state with that of a snapshot. Like decodeCommand, it
// panics if it cannot decode the data.
func (kvs *KVService) restoreSnapshot(entry raft.CommitEntry) {
	var s snapshot
	if err := json.Unmarshal(entry.Command, &s); err != nil {
		panic(fmt.Sprintf("kvservice: the snapshot up to entry %d cannot be read: %v", entry.Index, err))
	}
	kvs.kvlog("goes on from a snapshot up to entry %d", entry.Index)
	kvs.snapshotIndex = entry.Index
	kvs.ds, kvs.lastRequestIDPerClient = NewDataStore(), make(map[int64]int64)
	maps.Copy(kvs.ds.data, s.Data)
	maps.Copy(kvs.lastRequestIDPerClient, s.LastRequestIDPerClient)
}

// dropCoveredSubscriptions ends the wait for entries that a snapshot can cover. The
// argument is the term of the snapshot's last entry. This server will never see the
// covered entries, so it cannot know their results. The client asks again, and
// carryOutOnce recognises the retry.
func (kvs *KVService) dropCoveredSubscriptions(term raft.Term) {
	for sub := range kvs.commitSubs {
		if sub.term <= term {
			close(sub.result)
			delete(kvs.commitSubs, sub)
		}
	}
}
