package kvservice

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"raftkv/api"
	"raftkv/kvservice/replica"
	"raftkv/raft"
)

// The two calls with which a follower asks the leader for a read index. Clients cannot call them.
const (
	// The body is the consistency level. The leader answers after a round of heartbeats has confirmed
	// its leadership, or at once if the level allows a lease read and the leader has a valid lease.
	readIndexPath = "read-index"

	// A shortcut that saves the round of heartbeats. The body is the follower's id, term and commit
	// index. If the leader and this follower together are a quorum, the request itself confirms the
	// leadership, and the leader answers at once (see raft.Status.ReadIndexFor). Otherwise the leader
	// refuses, and the follower falls back to readIndexPath.
	//
	// The status NotLeader refuses only this request, for example because the leader is new or the
	// members are changing. The status NotFound means that the leader runs another Raft
	// implementation. Each refusal costs a round trip, so after NotFound the follower does not ask
	// again in this term.
	readIndexNowPath = "read-index-now"
	readIndexNowBody = "%d %d %d"
)

func (h *host) AskLeader(leader raft.ServerID, level api.Consistency, done func(raft.Answer)) error {
	done = h.later(done)
	// A leader that hangs never answers, so the question also ends when another leader is known.
	ctx, cancel := context.WithCancel(h.ctx)
	stop := context.AfterFunc(h.s.lastLeader.current, cancel)
	go func() {
		defer cancel()
		defer stop()
		if own := h.s.raft.Status(); level != api.ConsistencyLease && own.LeaderID == leader && h.s.canSkipRound(own) {
			body := fmt.Appendf(nil, readIndexNowBody, own.ID, own.Term, own.CommitIndex)
			a, status := h.s.askFor(ctx, leader, readIndexNowPath, body)
			if !errors.Is(a.Err, replica.ErrRefused) {
				done(a)
				return
			}
			if status == api.StatusNotFound {
				h.s.askNowAgainAt.Store(int64(own.Term + 1))
			}
		}
		a, _ := h.s.askFor(ctx, leader, readIndexPath, []byte(level))
		done(a)
	}()
	return nil
}

// canSkipRound guesses whether readIndexNowPath will succeed: this follower and its leader must be a
// quorum, and the leader must have committed an entry. The leader makes the real decision, so a wrong
// guess only costs a round trip.
func (s *KVService) canSkipRound(own raft.Status) bool {
	if own.Term < raft.Term(s.askNowAgainAt.Load()) {
		return false
	}
	c, _ := s.configuration()
	return own.CommitIndex >= max(own.ConfigurationIndex, 1) && len(c.Voters) <= 3 && !c.Joint() && c.IsVoter(own.ID)
}

func (s *KVService) askFor(ctx context.Context, leader raft.ServerID, path string, question []byte) (raft.Answer, api.Status) {
	line, body, err := s.call(ctx, leader, path, question)
	if err != nil {
		return raft.Answer{Err: err}, ""
	}
	status := api.Status(line)
	index, err := strconv.ParseUint(string(body), 10, 64)
	if status != api.StatusOK || err != nil {
		return raft.Answer{Err: replica.ErrRefused}, status
	}
	return raft.Answer{Index: raft.Index(index)}, status
}

// answerReadIndex is the leader's side of readIndexPath.
func (s *KVService) answerReadIndex(ctx context.Context, r *request) answerBytes {
	level := api.Consistency(r.body)
	a, refusal := s.await(ctx, func(h replica.Host) *replica.Request { return s.replica.ReadIndex(h, level) })
	if refusal != nil {
		return answerBytes{Status: api.StatusNotLeader}
	}
	return readIndexAnswer(a.At.Index)
}

// answerReadIndexNow is the leader's side of readIndexNowPath.
func (s *KVService) answerReadIndexNow(_ context.Context, r *request) answerBytes {
	var follower raft.Status
	_, err := fmt.Sscanf(string(r.body), readIndexNowBody, &follower.ID, &follower.Term, &follower.CommitIndex)
	leader := s.raft.Status()
	if leader.State == raft.Leader && leader.Round == 0 {
		return answerBytes{Status: api.StatusNotFound} // another Raft implementation, which does not number its heartbeat rounds
	}
	configuration, at := s.configuration() // can be newer than the status that was just read
	index, ok := leader.ReadIndexFor(follower, configuration)
	if !ok || err != nil || at != leader.ConfigurationIndex {
		return answerBytes{Status: api.StatusNotLeader}
	}
	if index > follower.CommitIndex {
		// The follower cannot answer its read until it learns that the entry at the read index is
		// committed. So start a round of heartbeats now, and ignore its result. If Raft is too busy for
		// that, the next regular heartbeat tells the follower.
		_ = s.raft.AskReadIndex(func(raft.Answer) {})
	}
	return readIndexAnswer(index)
}

func readIndexAnswer(index raft.Index) answerBytes {
	return answerBytes{Status: api.StatusOK, Body: strconv.AppendUint(nil, uint64(index), 10)}
}
