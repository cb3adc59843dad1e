package main

import (
	"fmt"

	hraft "github.com/hashicorp/raft"

	"raftkv/engines/store/engine"
)

// hashicorp/raft limits its batches by the number of entries, not by their size. It reads 64 entries for each
// message to a follower that is behind, and queues thousands for the state machine. One of our entries can
// exceed a megabyte, so that would exhaust the memory. A lower number would make catching up slow when the
// entries are small.
//
// The library never looks into a command, though: it only passes it to our network and to our state machine.
// So it gets large entries without their data, and those two load the data when they need it.

// largeEntryBytes is the size above which an entry's data stays on disk until it is needed.
const largeEntryBytes = 16 << 10

// lazyLog is a log whose GetLog leaves out the data of large commands.
type lazyLog struct{ hraft.LogStore }

func (l lazyLog) GetLog(index uint64, entry *hraft.Log) error {
	err := l.LogStore.GetLog(index, entry)
	if entry.Type == hraft.LogCommand && len(entry.Data) > largeEntryBytes {
		entry.Data = nil // no command is empty, because even a batch of nothing has an encoding
	}
	return err
}

// withData returns the whole entry. It fails if the log has dropped or replaced the entry since GetLog.
func (l lazyLog) withData(entry *hraft.Log) (*hraft.Log, error) {
	if entry.Type != hraft.LogCommand || len(entry.Data) > 0 {
		return entry, nil
	}
	whole := new(hraft.Log)
	if err := l.LogStore.GetLog(entry.Index, whole); err != nil {
		return nil, err
	}
	if whole.Term != entry.Term { // entries with the same index and term are the same (Log Matching)
		return nil, fmt.Errorf("entry %d of term %d has been overwritten", entry.Index, entry.Term)
	}
	return whole, nil
}

// sendInPieces sends a request as a series of requests, each of which ends as soon as it holds
// engine.MaxBatchBytes. It stops at the first one that the follower does not accept.
func (l lazyLog) sendInPieces(
	request *hraft.AppendEntriesRequest, send func(*hraft.AppendEntriesRequest) (accepted bool, err error),
) error {
	piece, rest := *request, request.Entries
	for {
		var err error
		if piece.Entries, err = l.loadPiece(rest); err != nil {
			return err
		}
		if rest = rest[len(piece.Entries):]; len(rest) == 0 {
			piece.LeaderCommitIndex = request.LeaderCommitIndex
			_, err = send(&piece)
			return err
		}
		// Beyond this piece, the follower can have entries that a later piece will overwrite.
		last := piece.Entries[len(piece.Entries)-1]
		piece.LeaderCommitIndex = min(request.LeaderCommitIndex, last.Index)
		if accepted, err := send(&piece); err != nil || !accepted {
			return err
		}
		piece.PrevLogEntry, piece.PrevLogTerm = last.Index, last.Term
	}
}

// loadPiece returns as many of the first entries as make one piece, with their data.
func (l lazyLog) loadPiece(entries []*hraft.Log) (piece []*hraft.Log, err error) {
	for _, entry := range entries {
		if isFull(piece) {
			break
		}
		if entry, err = l.withData(entry); err != nil {
			return nil, err
		}
		piece = append(piece, entry)
	}
	return piece, nil
}

// isFull reports whether a piece must end after these entries. Every piece but the last of a request is full.
func isFull(piece []*hraft.Log) bool {
	size := 0
	for _, entry := range piece {
		size += len(entry.Data)
	}
	return size >= engine.MaxBatchBytes
}
