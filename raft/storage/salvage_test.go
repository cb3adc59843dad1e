package storage_test

import (
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/raft"
	"raftkv/raft/storage"
	"raftkv/raft/storage/simdisk"
)

var eightEntries = entries(1, 8, 300)

// fourSegments stores two of eightEntries in each segment, and the given snapshots.
func fourSegments(t *testing.T, disk *simdisk.Disk, snapshots ...raft.Index) *storage.FileStorage {
	s := open(t, disk)
	for i, e := range eightEntries {
		save(t, s, saveAt(1, raft.Index(i+1), e))
	}
	for _, index := range snapshots {
		require.NoError(t, take(s, snapshotOf(index, 1, []byte("state")), []byte("state")))
	}
	return s
}

// salvaged returns the last index that Salvage finds, and its warnings. The entries must be the saved ones.
func salvaged(t *testing.T, disk *simdisk.Disk) (last int, warnings string) {
	disk.Kill()
	before := contents(t, disk)
	lines, err := storage.Salvage(dir, options(disk), func(state raft.PersistentState, _ io.Reader) error {
		require.LessOrEqual(t, state.Start.Index, state.Snapshot.Index)
		last = int(state.Start.Index)
		for _, e := range state.Entries {
			require.Equal(t, eightEntries[last], e)
			last++
		}
		return nil
	})
	require.NoError(t, err)
	require.Equal(t, before, contents(t, disk))
	return last, strings.Join(lines, "\n")
}

func TestSegmentCutShortIsNeverSilent(t *testing.T) {
	disk := newDisk(1)
	fourSegments(t, disk, 2)
	for n := 1; n <= 4; n++ {
		whole := disk.ReadFile(segmentFile(n))
		for size := 0; size < len(whole); size += 8 {
			disk.WriteFile(segmentFile(n), whole[:size])
			var damage *storage.CorruptError
			require.ErrorAs(t, storage.CheckSegmentSizes(dir, options(disk)), &damage)
			require.Equal(t, segmentFile(n), damage.File)

			want := 8
			if records := spans(whole); n > 1 && size < records[1].end {
				want = 2*n - 2
			} else if n > 1 && size < records[3].end {
				want = 2*n - 1
			}
			last, warnings := salvaged(t, disk)
			require.Equal(t, want, last, "segment %d with %d bytes", n, size)
			if n == 4 { // in the lost part, a later leader can have replaced all entries after the snapshot
				require.Contains(t, warnings, "after index 2 may be missing")
			} else if last < 8 {
				require.Contains(t, warnings, fmt.Sprintf("after index %d may be missing", last))
			} else {
				require.NotContains(t, warnings, "may be missing", "segment %d with %d bytes", n, size)
			}
		}
		disk.WriteFile(segmentFile(n), whole)
	}
}

func TestSalvageSkipsWhatItDoesNotNeed(t *testing.T) {
	snapshot := func(index int) string { return fmt.Sprintf("snapshot-%020d", index) }
	for _, name := range []string{"identity", "peers", segmentName(1), segmentName(2), snapshot(3), snapshot(5)} {
		disk := newDisk(1)
		fourSegments(t, disk, 3, 5)
		path := filepath.Join(dir, name)
		check := func() string {
			last, warnings := salvaged(t, disk)
			require.Equal(t, 8, last, name)
			require.NotContains(t, warnings, "may be missing", name)
			return warnings
		}
		b := disk.ReadFile(path)
		b[len(b)/2] ^= 1
		disk.WriteFile(path, b)
		if warnings := check(); name != "peers" && name != snapshot(3) { // Salvage does not read these two
			require.Regexp(t, name+" is damaged.*this file was skipped", warnings)
		}
		require.NoError(t, disk.Remove(path))
		check()
	}
}

func TestSalvageNeedsABeginning(t *testing.T) {
	disk := newDisk(1)
	fourSegments(t, disk)
	disk.Kill()
	disk.WriteFile(segmentFile(1), []byte("junk"))
	_, err := storage.Salvage(dir, options(disk), nil)
	require.ErrorContains(t, err, segmentName(1)+" is damaged")
}

// No other leader can have replaced the entries of the only voter.
func TestSalvageTrustsTheLogOfTheOnlyVoter(t *testing.T) {
	for voters, want := range map[int]string{1: "after index 2 may", 2: "after index 0 may"} {
		disk := newDisk(1)
		members := raft.NewConfiguration([]raft.ServerID{1, 2}[:voters]...)
		save(t, open(t, disk), saveAt(1, 1, raft.LogEntry{Term: 1, Kind: raft.EntryConfiguration, Command: members.AppendTo(nil)}, command(1, "x")))
		disk.Kill()
		disk.WriteFile(segmentFile(1), disk.ReadFile(segmentFile(1))[:segmentBytes-1])
		warnings, err := storage.Salvage(dir, options(disk), func(raft.PersistentState, io.Reader) error { return nil })
		require.NoError(t, err)
		require.Contains(t, strings.Join(warnings, "\n"), want)
	}
}

// The server was the only voter when it founded the cluster, but its snapshot has a second voter.
func TestSalvageTakesTheVotersFromTheSnapshot(t *testing.T) {
	disk := newDisk(1)
	o := options(disk)
	o.Identity = storage.NewIdentity("test", 1, identity.Members[:1])
	s := openWith(t, o)
	save(t, s, saveAt(1, 1, entries(1, 3, 10)...))
	require.NoError(t, take(s, snapshotOf(2, 1, []byte("state")), []byte("state")))
	disk.Kill()
	disk.WriteFile(segmentFile(1), disk.ReadFile(segmentFile(1))[:segmentBytes-1])
	warnings, err := storage.Salvage(dir, o, func(raft.PersistentState, io.Reader) error { return nil })
	require.NoError(t, err)
	require.Contains(t, strings.Join(warnings, "\n"), "after index 2 may be missing")
}

// The last segment is gone, and only the term of the snapshot shows it.
func TestSalvageSeesThatTheLogLacksTheTermOfTheSnapshot(t *testing.T) {
	disk := newDisk(1)
	s := fourSegments(t, disk)
	save(t, s, saveAt(2, 9, entries(2, 2, 300)...))
	require.NoError(t, take(s, snapshotOf(9, 2, []byte("state")), []byte("state")))
	require.NoError(t, disk.Remove(segmentFile(5)))
	last, warnings := salvaged(t, disk)
	require.Equal(t, 9, last)
	require.Contains(t, warnings, "after index 9 may be missing")
}

// forbidden is a disk on which the directory can or cannot be listed, and no file can be opened.
type forbidden struct {
	*simdisk.Disk
	lists bool
}

func (f forbidden) Open(string) (storage.File, error) { return nil, fs.ErrPermission }

func (f forbidden) ReadDir(path string) ([]string, error) {
	if !f.lists {
		return nil, fs.ErrPermission
	}
	return f.Disk.ReadDir(path)
}

func TestSizesThatCannotBeReadAreNotCalledRight(t *testing.T) {
	disk := newDisk(1)
	fourSegments(t, disk)
	for _, lists := range []bool{false, true} {
		require.ErrorIs(t, storage.CheckSegmentSizes(dir, storage.Options{FS: forbidden{disk, lists}}), fs.ErrPermission)
	}
}

func TestSalvageUsesTheRealDiskByDefault(t *testing.T) {
	dir, o := t.TempDir(), storage.Options{Identity: identity, SegmentBytes: segmentBytes}
	s, err := storage.Open(dir, o)
	require.NoError(t, err)
	save(t, s, saveAt(1, 1, eightEntries[0]))
	require.NoError(t, s.Close())
	require.NoError(t, storage.CheckSegmentSizes(dir, o))
	_, err = storage.Salvage(dir, o, func(state raft.PersistentState, _ io.Reader) error {
		require.Equal(t, eightEntries[:1], state.Entries)
		return nil
	})
	require.NoError(t, err)
}

// Two damaged snapshots lie beyond the end of the log, and only the newer one still shows whose it is.
func TestNewestOwnSnapshotDecidesThatTheLogHasLostItsEnd(t *testing.T) {
	disk := newDisk(1)
	fourSegments(t, disk, 7, 8)
	disk.Kill()
	require.NoError(t, disk.Remove(segmentFile(4)))
	disk.WriteFile(snapshotFile(7), nil)
	disk.BitFlip(snapshotFile(8), int64(len(disk.ReadFile(snapshotFile(8)))-1))
	require.ErrorContains(t, requireRefused(t, disk, filepath.Base(snapshotFile(8)), ""), "up to index 8")
}

func TestStoppedServerWithoutAnySegment(t *testing.T) {
	disk := newDisk(1)
	save(t, open(t, disk), saveAt(1, 1, eightEntries[0]))
	disk.Kill()
	require.NoError(t, disk.Remove(segmentFile(1)))
	require.ErrorContains(t, storage.Dump(io.Discard, dir, disk), segmentName(1))
	_ = requireRefused(t, disk, segmentName(1), "")
}
