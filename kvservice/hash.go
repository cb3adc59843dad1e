package kvservice

import (
	"context"
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"

	"raftkv/api"
	"raftkv/kvservice/replica"
	"raftkv/kvservice/store"
	"raftkv/raft"
)

// To find out whether all servers have the same state, an operator compares the hashes of
// their states at one index. The leader puts a mark into the log (store.KindMark). When a
// server applies it, it computes the hash of a copy of its state, in the background. Then
// `raftkv check` asks each server for its hash at that index.

// keptHashes is how many hashes a server remembers. It also limits how many copies of the
// state wait for their hash.
const keptHashes = 4

// stateHash is the hash of the state at one index.
type stateHash struct {
	index raft.Index
	state *store.Store // until the hash is begun or given up; guarded by KVService.mu
	copy  *stateCopy
	known chan struct{} // closed when the fields below are set, or the hash is given up

	hash           string
	keys, sessions int
}

// startHash computes the hash of the present state, in the background. The lock is held.
func (s *KVService) startHash(index raft.Index) {
	h := &stateHash{index: index, state: s.replica.Store().Clone(), known: make(chan struct{})}
	h.copy = s.holdCopy("hash", func() { h.state = nil })
	s.hashes = append(s.hashes, h)
	if len(s.hashes) > keptHashes {
		// After a restart the server applies many old marks. It computes only the last ones.
		if first := s.hashes[0]; first.state != nil {
			first.state = nil
			s.releaseCopy(first.copy)
		}
		s.hashes = slices.Delete(s.hashes, 0, 1)
	}
	s.background.Go(func() {
		defer close(h.known)
		s.hashing.Lock()
		defer s.hashing.Unlock()
		defer s.locked(func() { s.releaseCopy(h.copy) })
		var state *store.Store
		s.locked(func() { state, h.state, h.copy.giveUp = h.state, nil, nil })
		if state != nil {
			h.compute(state)
		}
	})
}

func (h *stateHash) compute(state *store.Store) {
	sum := state.Hash()
	h.hash, h.keys, h.sessions = hex.EncodeToString(sum[:]), state.Keys(), state.Clients()
}

// hashAt returns the hash at an index, or nil if there is none.
func (s *KVService) hashAt(index raft.Index) *stateHash {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, h := range s.hashes {
		if h.index == index {
			return h
		}
	}
	return nil
}

// mark puts a mark into the log and returns its index.
func (s *KVService) mark(ctx context.Context, r *request, _ *api.HashRequest) answerBytes {
	return encode(s.propose(ctx, r.id, &store.Command{Kind: store.KindMark}, func(a *replica.Answer) api.Response {
		return &api.HashResponse{RespStatus: api.StatusOK, Outcome: api.OutcomeApplied, Index: uint64(a.At.Index)}
	}))
}

// answerHash answers with this server's hash at the index in the query. It waits until the
// server has applied that entry.
func (s *KVService) answerHash(ctx context.Context, r *request) answerBytes {
	index, err := strconv.ParseUint(r.query.Get("index"), 10, 64)
	if err != nil || index == 0 {
		return encode(api.Refuse(api.StatusBadRequest,
			"?index= must be the Index from the response to a POST "+api.PathAdminHash))
	}
	if refusal := s.awaitApplied(ctx, raft.Index(index)); refusal != nil {
		return encode(refusal)
	}
	h := s.hashAt(raft.Index(index))
	if h != nil {
		select {
		case <-h.known:
		case <-ctx.Done():
			return encode(s.refuse(api.StatusTimeout, "the hash is not ready yet; try again"))
		}
	}
	if h == nil || h.hash == "" {
		return encode(s.refuse(api.StatusNotFound, fmt.Sprintf(
			"server %d has no hash at index %d: no hash was requested there, or the server has discarded it or lacked the memory to compute it; "+
				"request a new one", s.config.ID, index)))
	}
	return encode(&api.HashResponse{
		RespStatus: api.StatusOK,
		Outcome:    api.OutcomeApplied,
		Index:      index,
		Hash:       h.hash,
		Keys:       h.keys,
		Sessions:   h.sessions,
	})
}
