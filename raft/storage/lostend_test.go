package storage_test

import (
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/raft"
	"raftkv/raft/storage"
	"raftkv/raft/storage/simdisk"
)

// shortLog returns a disk whose log has lost its last segment, and ends at index 6.
func shortLog(t *testing.T, snapshots ...raft.Index) *simdisk.Disk {
	disk := newDisk(1)
	fourSegments(t, disk, snapshots...)
	disk.Kill()
	require.NoError(t, disk.Remove(segmentFile(4)))
	return disk
}

func damageData(disk *simdisk.Disk, index int) {
	disk.BitFlip(snapshotFile(index), int64(len(disk.ReadFile(snapshotFile(index)))-1))
}

func TestLogMustReachTheIndexOfItsDamagedSnapshot(t *testing.T) {
	for index, lost := range map[int]bool{5: false, 6: false, 7: true, 8: true} {
		t.Run(fmt.Sprint("snapshot ", index), func(t *testing.T) {
			disk := shortLog(t, raft.Index(index))
			damageData(disk, index)
			last, warnings := salvaged(t, disk)
			require.Equal(t, 6, last)
			require.Equal(t, lost, strings.Contains(warnings, "may be missing"), warnings)
			var text strings.Builder
			dumpErr := storage.Dump(&text, dir, disk)
			if lost { // in the lost part, a later leader can have replaced any entry
				require.Contains(t, warnings, "after index 0 may be missing")
				refusal := requireRefused(t, disk, filepath.Base(snapshotFile(index)), "")
				require.ErrorContains(t, refusal, fmt.Sprintf("up to index %d, but the log ends at index 6", index))
				require.EqualError(t, dumpErr, refusal.Error())
				require.Contains(t, text.String(), "DAMAGED: "+refusal.Error())
			} else {
				require.NoError(t, dumpErr)
				require.Len(t, reopen(t, disk).Entries, 6)
			}
		})
	}
}

// The last segment is sound, so it shows that no later leader has replaced the entries before the gap.
func TestGapInTheLogIsNoLostEnd(t *testing.T) {
	disk := newDisk(1)
	fourSegments(t, disk, 8)
	damageData(disk, 8)
	disk.WriteFile(segmentFile(3), []byte("junk"))
	last, warnings := salvaged(t, disk)
	require.Equal(t, 4, last)
	require.Regexp(t, segmentName(3)+" is damaged.*after index 4 may be missing", warnings)
}

// Until the change to one voter is complete, an old voter can become the leader and replace entries.
func TestLastVoterOfAJointConfigurationIsNotAlone(t *testing.T) {
	disk, members := newDisk(1), raft.NewConfiguration(1)
	members.OldVoters = []raft.ServerID{1, 2, 3}
	save(t, open(t, disk), saveAt(1, 1, raft.LogEntry{Term: 1, Kind: raft.EntryConfiguration, Command: members.AppendTo(nil)}, command(1, "x")))
	disk.Kill()
	disk.WriteFile(segmentFile(1), disk.ReadFile(segmentFile(1))[:segmentBytes-1])
	warnings, err := storage.Salvage(dir, options(disk), func(raft.PersistentState, io.Reader) error { return nil })
	require.NoError(t, err)
	require.Contains(t, strings.Join(warnings, "\n"), "after index 0 may be missing")
}

// A server refuses to start only if the file beyond the end of the log is certainly its own.
func TestOnlyAnOwnSnapshotProvesALostEnd(t *testing.T) {
	other := newDisk(2)
	o := options(other)
	o.NewStoreID = func() raft.StoreID { return raft.StoreID{1} }
	s := openWith(t, o)
	save(t, s, saveAt(1, 1, eightEntries...))
	require.NoError(t, take(s, snapshotOf(8, 1, []byte("state")), []byte("state")))

	for name, tc := range map[string]struct {
		content []byte
		warns   bool
	}{
		"of another directory": {other.ReadFile(snapshotFile(8)), false},
		"under another name":   {shortLog(t, 2).ReadFile(snapshotFile(2)), false},
		"empty":                {nil, true},
		"overwritten":          {make([]byte, 200), true},
	} {
		t.Run(name, func(t *testing.T) {
			disk := shortLog(t)
			disk.WriteFile(snapshotFile(8), tc.content)
			_, warnings := salvaged(t, disk)
			require.Equal(t, tc.warns, strings.Contains(warnings, "may be missing"), warnings)
			require.NoError(t, storage.Dump(io.Discard, dir, disk))
			warnings = strings.Join(open(t, disk).Warnings(), "\n")
			require.Equal(t, tc.warns, strings.Contains(warnings, "may be missing"), warnings)
		})
		t.Run(name+", above an own snapshot", func(t *testing.T) {
			disk := shortLog(t, 7)
			damageData(disk, 7)
			disk.WriteFile(snapshotFile(8), tc.content)
			require.ErrorContains(t, requireRefused(t, disk, filepath.Base(snapshotFile(7)), ""), "up to index 7")
		})
	}
}
