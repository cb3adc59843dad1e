package sim

import (
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/raft"
	"raftkv/raft/storage"
)

// The storage must notice each bit that the simulator can flip, and must start when the bit is
// back.
func TestFlippedBitsAreNoticed(t *testing.T) {
	s := newSimulation(Config{Profile: Full}, 1)
	s.plan.segmentBytes = 1 << 10
	d := s.newDisk(0, "a disk to rot", false)
	_, err := d.open()
	require.NoError(t, err)
	for i := raft.Index(1); i <= 40; i++ {
		entry := raft.LogEntry{Term: 1, Command: make([]byte, 10+int(i))}
		require.NoError(t, d.save(raft.Save{CurrentTerm: 1, VotedFor: 1, FirstIndex: i, Entries: []raft.LogEntry{entry}}))
	}
	d.files.Kill()

	places := d.synced()
	require.Greater(t, len(places), 4, "several segments and two other files")
	for _, p := range places {
		for offset := int64(0); offset < int64(p.bytes); offset += 7 {
			undo := d.files.BitFlip(p.path, offset)
			_, err := d.open()
			d.files.Kill()
			var corrupt *storage.CorruptError
			require.ErrorAs(t, err, &corrupt, "%s at %d", p.path, offset)
			undo()
		}
	}
	saved, err := d.open()
	require.NoError(t, err)
	require.Len(t, saved.Entries, 40)
}

// In this seed the first start is interrupted, and then the disk is full. The server must try
// again.
func TestFirstStartWithoutRoomIsTriedAgain(t *testing.T) {
	require.Nil(t, RunSeed(Config{Profile: Full}, 2890).Failure)
}
