package storage

import (
	"cmp"
	"math"

	"raftkv/raft"
)

// An older copy can grow while its witness is away. So until a known store has agreed with this directory,
// it hears only of the log that the server started with. A began line in the file kept carries that index
// across restarts. A true directory always passes, because no store hears of an entry after its line.

// await gives each known store its value of Began. last is where the log ends at Open.
func (k *keptFile) await(last raft.Index) {
	k.awaited = map[raft.StoreID]raft.Index{}
	if last == 0 {
		return // no store can agree with an empty log
	}
	for store := range k.others {
		k.awaited[store] = cmp.Or(k.began[store], last)
	}
}

// Began returns the last index of which a store may hear: where the log ended at the first start since that
// store last agreed with it. After Agree, there is no limit, and the result is the highest possible index.
// But the limit lasts while the file has the store's line, because a restart would go back to that line.
func (s *FileStorage) Began(store raft.StoreID) raft.Index {
	s.kept.mu.Lock()
	defer s.kept.mu.Unlock()
	return cmp.Or(s.kept.awaited[store], s.kept.began[store], math.MaxUint64)
}

// Agree records in memory that a store remembers no entry of this log after Began.
func (s *FileStorage) Agree(store raft.StoreID) {
	s.kept.mu.Lock()
	defer s.kept.mu.Unlock()
	delete(s.kept.awaited, store)
}
