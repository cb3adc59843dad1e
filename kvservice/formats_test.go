package kvservice

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/kvservice/store"
	"raftkv/raft"
	"raftkv/raft/server"
	"raftkv/raft/storage"
)

// dataDirectory writes the directory of a server with a snapshot at index 3 and one
// more entry. change can add to it.
func dataDirectory(t *testing.T, change func(s storage.Storage, state []byte)) (dir string) {
	dir = t.TempDir()
	identity := server.NewIdentity("raftkv", 1, []server.Member{{ID: 1, Addr: "127.0.0.1:9080"}})
	s, err := storage.Open(dir, storage.Options{Identity: identity, SegmentBytes: 4096})
	require.NoError(t, err)
	st := store.New()
	for i, c := range []store.Command{
		{Kind: store.KindSettings, Settings: store.DefaultSettings()},
		{Kind: store.KindPut, Key: "x", Value: "1"},
		{Kind: store.KindPut, Key: "x", Value: "2"},
	} {
		e := raft.LogEntry{Term: 1, Kind: raft.EntryCommand, Command: c.Encode()}
		require.NoError(t, s.Save(raft.Save{CurrentTerm: 1, VotedFor: 1, FirstIndex: raft.Index(i + 1), Entries: []raft.LogEntry{e}}))
		_, err := st.Apply(raft.CommitEntry{Index: raft.Index(i + 1), Term: 1, Command: e.Command})
		require.NoError(t, err)
	}
	var state bytes.Buffer
	require.NoError(t, st.WriteSnapshot(&state))
	change(s, state.Bytes())
	require.NoError(t, s.Close())
	return dir
}

func saveSnapshot(t *testing.T, s storage.Storage, state []byte) {
	configuration := server.FirstConfiguration([]server.Member{{ID: 1, Addr: "127.0.0.1:9080"}})
	w, err := s.CreateSnapshot(raft.Snapshot{Index: 3, Term: 1, Configuration: configuration})
	require.NoError(t, err)
	_, err = w.Write(state)
	require.NoError(t, err)
	_, err = w.Commit()
	require.NoError(t, err)
}

func startOn(dir string) (*Node, error) {
	return Start(NodeConfig{ID: 1, Data: dir, HTTPAddr: "127.0.0.1:0", RaftAddr: "127.0.0.1:0", ElectionTimeout: 20 * time.Millisecond})
}

// If a file has a newer format, the server does not start. It names the file and the
// format, and changes nothing.
func TestNewerFilesAreRefused(t *testing.T) {
	castagnoli := crc32.MakeTable(crc32.Castagnoli)
	text := func(b []byte) []byte { // identity and peers: the checksum is the last line
		changed := bytes.Replace(b[:len(b)-len("crc32c 00000000\n")], []byte("format 1"), []byte("format 2"), 1)
		return fmt.Appendf(changed, "crc32c %08x\n", crc32.Checksum(changed, castagnoli))
	}
	header := func(size func(b []byte) int) func(b []byte) []byte { // the checksum is behind the version
		return func(b []byte) []byte {
			binary.LittleEndian.PutUint32(b[8:], 2)
			covered := append(bytes.Clone(b[:12]), b[16:size(b)]...)
			binary.LittleEndian.PutUint32(b[12:], crc32.Checksum(covered, castagnoli))
			return b
		}
	}
	for file, change := range map[string]func(b []byte) []byte{
		"identity":                      text,
		"peers":                         text,
		"log-0000000001":                header(func([]byte) int { return 64 }),
		"snapshot-00000000000000000003": header(func(b []byte) int { return 72 + int(binary.LittleEndian.Uint32(b[52:])) }),
	} {
		dir := dataDirectory(t, func(s storage.Storage, state []byte) { saveSnapshot(t, s, state) })
		path := filepath.Join(dir, file)
		whole, err := os.ReadFile(path)
		require.NoError(t, err)
		newer := change(whole)
		require.NoError(t, os.WriteFile(path, newer, 0o600))
		_, err = startOn(dir)
		require.ErrorContains(t, err, path, file)
		require.ErrorContains(t, err, "format 2", file)
		after, err := os.ReadFile(path)
		require.NoError(t, err)
		require.Equal(t, newer, after)
	}
}

// If the log or a snapshot holds a state of a newer version, the server does not start, and says
// which version it has found. It has not voted or appended, so its files are as before.
func TestNewerStateStopsTheServer(t *testing.T) {
	for want, change := range map[string]func(s storage.Storage, state []byte){
		fmt.Sprint("entry 4: store: a command has version ", store.NewestFormat+1): func(s storage.Storage, _ []byte) {
			newer := store.Command{Kind: store.KindPut, Nonce: store.Nonce{7}, Key: "x", Value: "newer"}.Encode()
			newer[0] = store.NewestFormat + 1
			require.NoError(t, s.Save(raft.Save{CurrentTerm: 1, VotedFor: 1, FirstIndex: 4, Entries: []raft.LogEntry{{Term: 1, Kind: raft.EntryCommand, Command: newer}}}))
		},
		fmt.Sprint("entry 3: store: a snapshot has version ", store.NewestFormat+1): func(s storage.Storage, state []byte) {
			state[0] = store.NewestFormat + 1
			saveSnapshot(t, s, state)
		},
	} {
		dir := dataDirectory(t, change)
		before := filesOf(t, dir)
		for range 2 {
			_, err := startOn(dir)
			require.ErrorIs(t, err, store.ErrNewerVersion)
			require.ErrorContains(t, err, want)
			require.Equal(t, before, filesOf(t, dir))
		}
	}
}

// filesOf returns a checksum of each file in a directory.
func filesOf(t *testing.T, dir string) map[string]uint32 {
	entries, err := os.ReadDir(dir)
	require.NoError(t, err)
	sums := map[string]uint32{}
	for _, e := range entries {
		data, err := os.ReadFile(filepath.Join(dir, e.Name()))
		require.NoError(t, err)
		sums[e.Name()] = crc32.ChecksumIEEE(data)
	}
	return sums
}
