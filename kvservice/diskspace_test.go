package kvservice

import (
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
