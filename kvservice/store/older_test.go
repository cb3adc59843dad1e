package store

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/once"
	"raftkv/raft"
)

func applyNext(t *testing.T, st *Store, command []byte) Applied {
	t.Helper()
	applied, err := st.Apply(raft.CommitEntry{Index: st.AppliedIndex() + 1, Command: command})
	require.NoError(t, err)
	return applied
}

// encodeOlder encodes a command in one of the versions that release 0.1 (commit 88035eb) wrote.
func encodeOlder(version byte, c Command) []byte {
	b := c.appendRequest(binary.AppendUvarint([]byte{version}, uint64(c.Stamp)))
	if c.RequestID == 0 {
		b = append(b, c.Nonce[:]...)
	}
	return c.appendOlder(b, c.Kind.isWrite() && version > 1)
}

// olderStore returns a store that has applied the default settings of release 0.1.
func olderStore(t *testing.T) *Store {
	settings, err := hex.DecodeString("020100000102030000000000000000000000000001800880800480804080b89929a08d06a08d06")
	require.NoError(t, err)
	st := New()
	require.Equal(t, api.StatusOK, applyNext(t, st, settings).Result.Status)
	return st
}

// Each entry has the same effect as in release 0.1, even with a full session table. A server that
// replays the entries reaches the same state as a server that reads that release's snapshot.
func TestLogsOfTheOlderRelease(t *testing.T) {
	files, err := filepath.Glob("testdata/88035eb/*.txt")
	require.NoError(t, err)
	require.NotEmpty(t, files)
	for _, file := range files {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		st := New()
		for line := range strings.Lines(string(text)) {
			fields := strings.Fields(line)
			b, err := hex.DecodeString(fields[1])
			require.NoError(t, err)
			where := fmt.Sprintf("%s after entry %d", file, st.AppliedIndex())
			if fields[0] == "entry" {
				require.Equal(t, fields[2], describeResults(applyNext(t, st, b)), where)
				continue
			}
			read, err := ReadSnapshot(bytes.NewReader(b))
			require.NoError(t, err, where)
			require.Equal(t, snapshotOf(t, read), snapshotOf(t, st), where)
			keys, clients, err := CountSnapshot(bytes.NewReader(b))
			require.NoError(t, err)
			require.Equal(t, []int{st.Keys(), st.Clients()}, []int{keys, clients})
			st = restored(t, st) // write and read a snapshot in the current format, in the middle of an older log
		}
		applyNext(t, st, st.Encode(&Command{Kind: KindTick}))
		restored(t, st)
	}
}

func describeResults(a Applied) string {
	var all []string
	for _, o := range append([]Applied{a}, a.Operations...) {
		all = append(all, fmt.Sprintf("%s,%d,%s,%v", o.Result.Status, o.Result.Version, o.Result.Value, o.Result.Duplicate))
	}
	return strings.Join(all, ";")
}

// The numbers of the kinds differ between the releases: 7 is a get in release 0.1 and a put later, and
// 6 is a delete in release 0.1 and a get later.
func TestVersionOneMeansWhatTheOriginSays(t *testing.T) {
	get := Command{Kind: KindGet, Key: "x"}.Encode()
	older := encodeOlder(1, Command{Kind: KindGet, Key: "x"})

	st := olderStore(t)
	require.Equal(t, api.StatusOK, applyNext(t, st, older).Result.Status)
	require.Equal(t, api.StatusBadRequest, applyNext(t, st, get).Result.Status)
	require.Equal(t, txnFormat, st.Format())
	put := st.Encode(&Command{Kind: KindPut, Key: "x", Value: "1"})
	require.EqualValues(t, txnFormat, put[0], "88035eb would skip version 1")
	applyNext(t, st, put)
	st = restored(t, st)
	require.Equal(t, "1", applyNext(t, st, older).Result.Value, "the snapshot has the origin")

	st = newLog(t).a
	require.Equal(t, api.StatusOK, applyNext(t, st, get).Result.Status)
	require.Equal(t, api.StatusBadRequest, applyNext(t, st, older).Result.Status)
	require.Equal(t, get, st.Encode(&Command{Kind: KindGet, Key: "x"}))
	_, err := st.Apply(raft.CommitEntry{Index: st.AppliedIndex() + 1, Command: encodeOlder(2, Command{Kind: KindPut, Key: "x"})})
	require.ErrorIs(t, err, errOlderVersion, "d8cf94f stops there, too")
	require.NotErrorIs(t, err, ErrNewerVersion)
}

func TestRetryOfAnOlderRequest(t *testing.T) {
	put := Command{Kind: KindAppend, ClientID: "laptop", RequestID: 1, Key: "x", Value: "a"}
	batch := Command{Kind: KindBatch, ClientID: NewKeyID("k"), RequestID: 1, Operations: []Command{
		{Kind: KindAppend, Key: "x", Value: "b"}, {Kind: KindGet, Key: "x"},
	}}
	st := olderStore(t)
	applyNext(t, st, encodeOlder(1, put))
	applyNext(t, st, encodeOlder(3, batch))
	for _, c := range []Command{put, batch} {
		require.Equal(t, EventDuplicate, applyNext(t, st, st.Encode(&c)).Event)
	}
	put.Value, batch.Operations[0].Value = "other", "other"
	add := Command{Kind: KindAdd, ClientID: "laptop", RequestID: 1, Key: "x"}
	for _, c := range []Command{put, batch, add} {
		require.Equal(t, api.StatusRequestMismatch, applyNext(t, st, st.Encode(&c)).Result.Status)
	}
	require.Equal(t, "ab", st.Get("x").Value)
}

func TestOlderWords(t *testing.T) {
	today := batchFull(&Command{}).Error
	require.Equal(t, today, olderWords.Replace(
		"the results of this batch are too large; this operation was not carried out now, send it in another batch"))
}

// A session table from release 0.1 can hold more requests and results than the current limits allow.
func TestOlderTableAboveTodaysLimits(t *testing.T) {
	const clients, requests = 1100, 100
	st := olderStore(t)
	applyNext(t, st, encodeOlder(1, Command{Kind: KindPut, Key: "long", Value: strings.Repeat("v", 64<<10)}))
	request := func(client, number int) Command {
		c := Command{Kind: KindDelete, ClientID: api.ClientID(fmt.Sprint(client)), RequestID: uint64(number), Key: "absent"}
		if number == 1 {
			c.Kind, c.Key = KindCAS, "long" // its result is the long value
		}
		return c
	}
	for client := range clients {
		for number := range requests {
			applyNext(t, st, encodeOlder(1, request(client, number+1)))
		}
	}
	first := applyNext(t, st, st.Encode(new(request(0, 1)))).Result
	require.True(t, first.Duplicate)
	require.Len(t, first.Value, 64<<10)
	require.Equal(t, once.Usage{Sessions: clients, Places: clients * requests}, st.sessions.Usage(once.Chosen))
	require.EqualValues(t, clients*requests, st.settings.Places)
	require.EqualValues(t, clients*64<<10, st.settings.ResultBytes)
	require.Equal(t, api.StatusBusy, applyNext(t, st, st.Encode(new(request(clients, 1)))).Result.Status, "today's limits hold")
}
