package kvservice

import (
	"context"
	"crypto/rand"
	"errors"
	"time"

	"raftkv/api"
	"raftkv/kvservice/replica"
	"raftkv/kvservice/store"
	"raftkv/raft"
)

// propose puts a command into the log and waits until it has been applied. Then respond
// makes the answer for the client. id is that of the request.
func (s *KVService) propose(
	ctx context.Context, id string, command store.Command, respond func(replica.Answer) api.Response,
) api.Response {
	if refusal := s.refuseForRoom(&command); refusal != nil {
		return refusal
	}
	if command.RequestID == 0 {
		command.Nonce = newNonce()
	}
	began := time.Now()
	a, refusal := s.await(ctx, func(h replica.Host) *replica.Request { return s.replica.Write(h, s.now(), &command) })
	if refusal != nil {
		return refusal
	}
	s.metrics.commitLatency.Observe(float64(time.Since(began)) / float64(time.Millisecond))
	s.logAnswered(id, a)
	return respond(a)
}

// submitSettings gives the settings of a new cluster to Raft.
func (s *KVService) submitSettings(command []byte) {
	warn := func(err error) {
		if err != nil {
			s.config.Logger.Warn("settings not written; the next leader will try", "err", err)
		}
	}
	warn(s.raft.Propose(command, func(where raft.Submitted) { warn(where.Err) }))
}

// unknown answers a request that may have got into a log.
func (s *KVService) unknown(status api.Status, why string) api.Response {
	return s.refuse(status, replica.Unknown(why))
}

// refused returns the answer for the error of a request to Raft that had a context.
func (s *KVService) refused(err error) api.Response {
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) {
		return s.refuse(api.StatusTimeout,
			"the request took too long; it may have been carried out or may still be")
	}
	return s.refuse(replica.Refuse(err))
}

// refuse returns an answer without a result. It names the leader if this server knows it.
func (s *KVService) refuse(status api.Status, why string) api.Response {
	r := api.Refuse(status, why)
	leader := s.raft.Status().LeaderID
	r.Leader, r.LeaderHTTP = uint64(leader), s.config.HTTPAddrOf(leader)
	return r
}

func newNonce() (n store.Nonce) {
	rand.Read(n[:]) // never fails
	return n
}
