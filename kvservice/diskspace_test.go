package kvservice

import (
	"cmp"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/kvservice/store"
	"raftkv/raft"
)

// If its disk is nearly full, the leader refuses what needs room, and goes on with the rest.
func TestNearlyFullDiskRefusesWritesInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, r := newInstant(t, nil)
		ask := func(path, body, status string) {
			t.Helper()
			_, answer := post(s, path, body)
			require.Contains(t, answer, `"RespStatus":"`+status+`"`)
		}
		ask("/put", `{"Key":"x","Value":"1"}`, "OK")
		r.full = true
		<-time.After(roomCheck)
		for _, write := range []struct{ path, body string }{
			{"/put", `{"Key":"x","Value":"2"}`},
			{"/append", `{"Key":"x","Value":"2"}`},
			{"/cas", `{"Key":"x","CompareValue":"1","Value":"2"}`},
			{"/batch", `{"Operations":[{"Get":{"Key":"x"}},{"Put":{"Key":"x","Value":"2"}}]}`},
		} {
			ask(write.path, write.body, "DiskFull")
		}
		_, answer := post(s, "/get", `{"Key":"x"}`)
		require.Contains(t, answer, `"Value":"1"`)
		ask("/get", `{"Key":"x","Consistency":"log"}`, "OK")
		ask("/delete", `{"Key":"x"}`, "OK")
		require.Contains(t, scrape(t, s), "raftkv_disk_free_bytes 1e+06\n")
		r.full = false
		<-time.After(roomCheck)
		ask("/put", `{"Key":"x","Value":"3"}`, "OK")
	})
}

// A follower gets no requests, but its snapshots must also follow the room on its disk.
func TestSnapshotWaitsUntilTheDiskGetsFull(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, r := serveWith(t, Config{ID: 1, SnapshotBytes: 1000, Configuration: raft.NewConfiguration(1)})
		taken := 0
		r.taken = func(raft.Snapshot, int) { taken++ }
		apply := func(key string, bytes int) {
			r.append(store.Command{Kind: store.KindPut, Key: key, Value: strings.Repeat("v", bytes), Nonce: store.Nonce{1}}.Encode())
			r.commit()
			synctest.Wait()
		}
		apply("large", 16_000)
		require.Equal(t, 1, taken)
		apply("a quarter", 4000)
		require.Equal(t, 1, taken)
		require.True(t, s.room().DiskKnown)
		r.full = true
		<-time.After(roomCheck)
		apply("small", 1)
		require.Equal(t, 2, taken)
	})
}

func TestRunningSnapshotIsReservedOnce(t *testing.T) {
	var d diskSpace
	const now = time.Minute
	d.left.Store(100)
	d.Write(make([]byte, 60))
	require.EqualValues(t, 60, d.snapshotCredit(40, now))
	require.Zero(t, d.snapshotCredit(-1, now), "the log's reserve is in use")
	d.endSnapshot(60, now)
	require.EqualValues(t, 60, d.snapshotCredit(40, now), "the oldest snapshot is still there")
	require.EqualValues(t, 60, d.snapshotCredit(10, now), "another program has taken the rest")
	require.Zero(t, d.snapshotCredit(100, now), "the oldest snapshot is gone")
	require.Zero(t, d.snapshotCredit(40, now+removalTime), "no snapshot was removed")
	d.Write(make([]byte, 30))
	d.endSnapshot(0, now)
	require.Zero(t, d.snapshotCredit(40, now), "the snapshot has failed")
}

// meteredRaft has a disk on which each snapshot takes space, and nothing is ever removed.
type meteredRaft struct {
	*instantRaft
	free, files, received uint64
	failure               error // of a snapshot, after all its bytes were written
	snapshots             int
}

func (r *meteredRaft) FreeBytes() (uint64, bool)   { return r.free, true }
func (r *meteredRaft) DiskBytes() (uint64, uint64) { return 0, r.files }
func (r *meteredRaft) ReceivedBytes() uint64       { return r.received }

func (r *meteredRaft) TakeSnapshot(_ raft.Snapshot, write func(io.Writer) error) error {
	var size counter
	if err := cmp.Or(write(&size), r.failure); err != nil {
		return err
	}
	r.free, r.snapshots = r.free-uint64(size), r.snapshots+1
	return nil
}

// newMetered returns a leader whose snapshots have a little more than 10,000 bytes.
func newMetered(t *testing.T) (*KVService, *meteredRaft) {
	s, instant := newInstantWith(t, Config{ID: 1, Configuration: raft.NewConfiguration(1)})
	r := &meteredRaft{instantRaft: instant, free: 1 << 40}
	s.raft = r
	code, answer := post(s, "/put", `{"Key":"x","Value":"`+strings.Repeat("v", 10_000)+`"}`)
	require.Equal(t, 200, code, answer)
	<-time.After(time.Minute)
	return s, r
}

func TestSnapshotTakeKeepsTheReserveOfTheLog(t *testing.T) {
	for _, c := range []struct {
		free, files uint64
		snapshots   int
	}{
		{1 << 40, 20_000, 1},
		{reservedLog + 25_000, 20_000, 2},
		{reservedLog + 15_000, 20_000, 1},
		{reservedLog + 5_000, 20_000, 0},
		{reservedLog - 1, 20_000, 0},
		{reservedLog - 1, 1 << 30, 2}, // most keys were deleted
		{reservedLog/2 + 15_000, 1 << 30, 1},
		{reservedLog / 2, 1 << 30, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			s, r := newMetered(t)
			r.free, r.files = c.free, c.files
			_, _, err := s.takeAndFreeDisk(t.Context())
			require.Equal(t, c.snapshots, r.snapshots, "%+v", c)
			require.Equal(t, c.snapshots == 0, errors.Is(err, errNoSpace), "%+v: %v", c, err)
		})
	}
}

func TestOnlyARunningSnapshotCountsAsFreeSpace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, r := newMetered(t)
		room := func() int64 {
			<-time.After(roomCheck)
			s.lookAtDisk(s.now())
			return s.room().DiskBytes
		}
		r.free, r.failure = reservedLog+50_000, io.ErrShortWrite
		_, _, err := s.TakeSnapshot(t.Context())
		require.ErrorIs(t, err, r.failure)
		require.EqualValues(t, 50_000, room(), "a failed snapshot has left nothing on the disk")
		r.free, r.received = r.free-7000, 7000
		require.EqualValues(t, 50_000, room(), "a snapshot from the leader is reserved once")
		r.received = 0
		require.EqualValues(t, 43_000, room())
	})
}
