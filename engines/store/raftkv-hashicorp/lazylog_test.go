package main

import (
	"bytes"
	"io"
	"testing"

	hraft "github.com/hashicorp/raft"
	"github.com/stretchr/testify/require"

	"raftkv/engines/store/engine"
)

// backlog stores commands of one size, and returns them with the request that hashicorp/raft would make.
func backlog(t *testing.T, entries uint64, size int) (lazyLog, []*hraft.Log, *hraft.AppendEntriesRequest) {
	t.Helper()
	log := lazyLog{hraft.NewInmemStore()}
	request := &hraft.AppendEntriesRequest{Term: 3, LeaderCommitIndex: entries}
	var stored []*hraft.Log
	for i := range entries {
		stored = append(stored, &hraft.Log{Index: i + 1, Term: 2, Data: bytes.Repeat([]byte{byte(i)}, size)})
		require.NoError(t, log.StoreLog(stored[i]))
		var read hraft.Log
		require.NoError(t, log.GetLog(i+1, &read))
		require.LessOrEqual(t, len(read.Data), largeEntryBytes)
		request.Entries = append(request.Entries, &read)
	}
	return log, stored, request
}

func TestOnlyLargeEntriesTravelInPieces(t *testing.T) {
	for size, wantPieces := range map[int]int{100: 1, largeEntryBytes: 1, engine.MaxBatchBytes / 4: 16} {
		log, stored, request := backlog(t, 64, size)
		var received []*hraft.Log
		previous, pieces := new(hraft.Log), 0
		require.NoError(t, log.sendInPieces(request, func(piece *hraft.AppendEntriesRequest) (bool, error) {
			require.Equal(t, previous.Index, piece.PrevLogEntry)
			require.Equal(t, previous.Term, piece.PrevLogTerm)
			received = append(received, piece.Entries...)
			previous = received[len(received)-1]
			require.Equal(t, previous.Index, piece.LeaderCommitIndex)
			pieces++
			return true, nil
		}))
		require.Equal(t, stored, received)
		require.Equal(t, wantPieces, pieces)
	}
}

func TestPiecesStopAtTheFirstFailure(t *testing.T) {
	for _, entries := range []uint64{1, 3} {
		log, _, request := backlog(t, entries, engine.MaxBatchBytes)
		for _, failure := range []error{nil, io.EOF} {
			pieces := 0
			err := log.sendInPieces(request, func(*hraft.AppendEntriesRequest) (bool, error) {
				pieces++
				return failure != nil, failure // after an error, the response is still that of an earlier call
			})
			require.Equal(t, failure, err)
			require.Equal(t, 1, pieces)
		}
	}
}

func TestEntryThatHasLeftTheLogIsNotSent(t *testing.T) {
	log, _, request := backlog(t, 1, largeEntryBytes+1)
	send := func(*hraft.AppendEntriesRequest) (bool, error) { return true, nil }
	require.NoError(t, log.DeleteRange(1, 1))
	require.ErrorIs(t, log.sendInPieces(request, send), hraft.ErrLogNotFound)
	require.NoError(t, log.StoreLog(&hraft.Log{Index: 1, Term: 4, Data: []byte("from the next leader")}))
	require.ErrorContains(t, log.sendInPieces(request, send), "overwritten")
}
