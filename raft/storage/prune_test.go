package storage_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/raft"
	"raftkv/raft/storage"
)

func TestPruneSnapshotsKeepsWhatIsNeeded(t *testing.T) {
	type pruner interface {
		PruneSnapshots(before raft.Index, except []raft.Index) error
	}
	for name, c := range map[string]struct {
		before       raft.Index
		except, want []raft.Index
	}{
		"the two newest":      {5, nil, []raft.Index{4, 5}},
		"an unread one":       {2, nil, []raft.Index{2, 3, 4, 5}},
		"those that it sends": {5, []raft.Index{1, 3}, []raft.Index{1, 3, 4, 5}},
	} {
		t.Run(name, func(t *testing.T) {
			both(t, func(t *testing.T, s storage.Storage) {
				data := stateAt(1, 10)
				save(t, s, saveAt(1, 1, entries(1, 5, 10)...))
				for i := raft.Index(1); i <= 5; i++ {
					require.NoError(t, take(s, snapshotOf(i, 1, data), data))
				}
				require.NoError(t, s.(pruner).PruneSnapshots(c.before, c.except))
				var left []raft.Index
				for i := raft.Index(1); i <= 5; i++ {
					if s.ReadSnapshot(snapshotOf(i, 1, data), 0, make([]byte, 10)) == nil {
						left = append(left, i)
					}
				}
				require.Equal(t, c.want, left)
				require.Len(t, load(t, s).Entries, 5, "the log stays")
			})
		})
	}
}

// After a few small entries the module has no new index for Compact, but the snapshot frees the log.
func TestPruneSnapshotsFinishesACompaction(t *testing.T) {
	disk := newDisk(1)
	s := fourSegments(t, disk, 7)
	require.NoError(t, s.Compact(5))
	require.Contains(t, contents(t, disk), segmentName(1))
	require.NoError(t, take(s, snapshotOf(8, 1, []byte("state")), []byte("state")))
	require.NoError(t, s.PruneSnapshots(8, nil))
	require.EqualValues(t, 5, reopen(t, disk).Start.Index)
}
