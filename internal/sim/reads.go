package sim

import (
	"raftkv/api"
	"raftkv/kvservice/replica"
	"raftkv/kvservice/store"
	"raftkv/raft"
)

// consistency says how fresh a read must be. Only throughLog needs an entry in the log. For the
// others each server answers from its own state, and asks the leader how many entries that
// state must have.
type consistency uint8

const (
	throughLog   consistency = iota // an entry like any write
	linearizable                    // the default: a majority confirms that the leader still leads
	underLease                      // the leader's clock tells that it must still lead
	stale                           // whatever the server has
	consistencies
)

var consistencyNames = [consistencies]string{"log", "linearizable", "lease", "stale"}

// level returns the consistency as a client asks for it. Most clients leave the default out.
func (c consistency) level() api.Consistency {
	return [consistencies]api.Consistency{api.ConsistencyLog, "", api.ConsistencyLease, api.ConsistencyStale}[c]
}

// read answers a read that is not throughLog.
func (s *simulation) read(n *node, r *request) {
	if r.consistency == stale {
		s.staleRead(n, r)
		return
	}
	s.after(s.plan.serverWait, func() { s.requestTimedOut(n, r) })
	leader := n.status.LeaderID
	if source := replica.ReadIndexFrom(r.consistency.level(), n.id, leader); source != replica.Leader {
		s.ownReadIndex(n, source, func(index raft.Index, err error) {
			if err != nil {
				s.answer(r, n.refusal(replica.RefuseRead(err)))
				return
			}
			s.readAt(n, r, index)
		})
		return
	}
	s.askLeader(n, s.nodes[index(leader)], r)
}

// ownReadIndex asks a server's own core which entries a read must see. Without a valid lease,
// the core sends a round of messages first.
func (s *simulation) ownReadIndex(n *node, source replica.Source, got func(raft.Index, error)) {
	if source == replica.Lease {
		if index, ok := s.leaseIndex(n); ok {
			s.count(LeaseRead)
			if n.realDisk == nil && s.check(s.checker.LeaseRead(n.id)) {
				return
			}
			got(index, nil)
			return
		}
		if n.status.State == raft.Leader {
			s.count(LeaseRefused)
		}
	}
	led := n.status.State == raft.Leader
	answer := func(a raft.Answer) {
		if a.Err != nil && led {
			s.count(ReadFailed)
		}
		got(a.Index, a.Err)
	}
	if err := n.waiting.AddRead(answer); err != nil {
		answer(raft.Answer{Err: err})
	}
	s.wake(n)
}

// askLeader lets a follower ask the leader for the read index. The call can be lost, and the
// leader can have lost its leadership.
func (s *simulation) askLeader(n, leader *node, r *request) {
	life := n.incarnation
	back := func(index raft.Index, err error) {
		if !s.network.Connected(leader.index, n.index) || s.losesAnswer(r.client) {
			return // the client will time out
		}
		s.after(s.clientTime(r.client), func() {
			switch {
			case !n.up || n.incarnation != life:
			case err != nil:
				s.answer(r, n.refusal(replica.Deposed(leader.id)))
			default:
				s.count(FollowerRead)
				s.readAt(n, r, index)
			}
		})
	}
	if !s.network.Connected(n.index, leader.index) {
		s.answer(r, n.refusal(replica.RefuseRead(replica.ErrNotSent)))
		return
	}
	s.after(s.clientTime(r.client), func() {
		if leader.up {
			s.ownReadIndex(leader, replica.ReadIndexFrom(r.consistency.level(), leader.id, leader.id), back)
		}
	})
}

// readAt answers a read as soon as the state has an index.
func (s *simulation) readAt(n *node, r *request, index raft.Index) {
	if r.done {
		return
	}
	if r.ticket = n.service.replica.Read(index); r.ticket != 0 {
		n.service.waiting[r.ticket] = r
		return
	}
	s.answerRead(n, r)
}

func (s *simulation) answerRead(n *node, r *request) {
	result := n.store().Get(r.command.Key)
	s.tracer.hasRead(n, r)
	s.checkRead(n, r.command.Key, result)
	s.answer(r, answer{result: result})
}

// staleRead answers from the server's present state, and checks the age that the server claims
// for it.
func (s *simulation) staleRead(n *node, r *request) {
	v := &n.service
	if n.view.Heard {
		before, _ := v.replica.FreshAt()
		v.replica.HeardLeader(n.view.HeardAt, n.view.HeardIndex)
		if at, known := v.replica.FreshAt(); known && at != before {
			v.freshSentAt = n.heard.sentAt
		}
	}
	if _, known := v.replica.FreshAt(); known {
		s.checkAge(n)
	}
	s.count(StaleRead)
	s.answerRead(n, r)
}

// valueAt is the value of a key from an index on.
type valueAt struct {
	index  raft.Index
	result store.Result
}

// noteValues notes the values that an entry has changed, when the first server has applied it.
func (s *simulation) noteValues(n *node, at raft.Index, c *store.Command) {
	for i := range c.Operations {
		s.noteValues(n, at, &c.Operations[i])
	}
	if s.plan.readMix == ([consistencies]int{}) || c.Key == "" || c.Kind == store.KindGet {
		return
	}
	now := n.store().Get(c.Key)
	if past := s.values[c.Key]; len(past) == 0 || past[len(past)-1].result != now {
		s.values[c.Key] = append(past, valueAt{at, now})
	}
}

// checkRead demands that a read returns what the key held at the server's applied index. This
// must hold for every consistency.
func (s *simulation) checkRead(n *node, key string, got store.Result) {
	at := n.store().AppliedIndex()
	want := store.Result{Status: api.StatusOK, Outcome: api.OutcomeApplied}
	for _, v := range s.values[key] {
		if v.index > at {
			break
		}
		want = v.result
	}
	if got != want {
		s.fail("state", "server %d reads %+v from key %s at index %d, where it was %+v", n.id, got, key, at, want)
	}
}
