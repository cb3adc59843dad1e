package sessions

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/hashicorp/raft"

	"raftkv/once"
)

// The errors of a Proposer say what became of this copy of the request. If an earlier copy
// ended with ErrAskAgain, it may have been executed, whatever a later ErrNotDone says. Only
// a call without an error, or with ErrDone, settles that.
var (
	// ErrDone: the request was executed, but its answer is no longer kept.
	ErrDone = errors.New("sessions: the request was executed; its answer is no longer kept")

	// ErrNotDone: this copy was not executed and never will be. The error also wraps the
	// reason. For raft.ErrNotLeader, send the request to the leader. [once.Mismatch],
	// [once.Stale] and [once.NoSession] stay for this request.
	ErrNotDone = errors.New("sessions: the request was not executed")

	// ErrAskAgain: the request may have been executed, or may still be. Send the same
	// request again, to this node or to the new leader.
	ErrAskAgain = errors.New("sessions: the request may have been executed; send the same one again")
)

// Proposer puts requests into the log of a node. All its methods can be called from any
// goroutine. They wait until the entry is applied, or ctx ends.
type Proposer struct {
	raft   *raft.Raft
	limits once.Limits
	start  time.Time // of the monotonic clock

	firstSnapshot uint64 // the node's snapshot when the Proposer was made

	turn     chan struct{} // holds a token while no goroutine uses the fields below
	term     uint64        // the leadership that clock belongs to
	snapshot uint64        // the node's snapshot when clock was started
	clock    once.Clock
}

// NewProposer returns the proposer of a node whose FSM is the result of [Wrap]. The limits
// of the first leader that proposes a request count for all nodes, and for good.
func NewProposer(r *raft.Raft, limits once.Limits) *Proposer {
	p := &Proposer{raft: r, limits: limits, start: time.Now(), turn: make(chan struct{}, 1), firstSnapshot: snapshotIndex(r)}
	p.turn <- struct{}{}
	return p
}

// snapshotIndex returns the index of a node's newest snapshot, or 0.
func snapshotIndex(r *raft.Raft) uint64 {
	n, _ := strconv.ParseUint(r.Stats()["last_snapshot_index"], 10, 64)
	return n
}

// Apply returns what the FSM has answered to the command: []byte, an error or nil. If an
// earlier copy of the request was executed, that is the answer to the earlier copy. The
// Proposer sets q.Fingerprint itself.
//
// Of an error in the answer only the text is kept. errors.Is compares the texts, and errors.As finds
// nothing.
func (p *Proposer) Apply(ctx context.Context, q once.Request, command []byte) (answer any, err error) {
	j, err := p.propose(ctx, header{Kind: kindRequest, Number: q.Number, AckedThrough: q.AckedThrough}, q.ID, command)
	switch {
	case err != nil:
		return nil, err
	case j.verdict == once.Full || j.verdict == once.TooFarAhead:
		return nil, fmt.Errorf("%w: %w", ErrAskAgain, j.verdict)
	case j.verdict != once.First && j.verdict != once.Repeated:
		return nil, fmt.Errorf("%w: %w", ErrNotDone, j.verdict)
	case len(j.result) == 0:
		return nil, ErrDone
	}
	return unpack(j.result), nil
}

// Open returns the id of a new client. If the table is full, the least recently used of
// these clients is forgotten, and gets [once.NoSession]. A client can also choose its own
// id. It needs no Open, but its first request is refused if the table is full.
func (p *Proposer) Open(ctx context.Context) (id string, err error) {
	id = once.NewIssuedID(rand.Text())
	_, err = p.propose(ctx, header{Kind: kindOpen}, id, nil)
	return id, err
}

// Close forgets a client. Call it only if no request of the client can still arrive.
func (p *Proposer) Close(ctx context.Context, id string) error {
	_, err := p.propose(ctx, header{Kind: kindClose}, id, nil)
	return err
}

// propose puts an entry into the log and waits for its answer.
func (p *Proposer) propose(ctx context.Context, h header, id string, command []byte) (judged, error) {
	var err error
	if h.Time, err = p.stamp(ctx); err != nil {
		return judged{}, fmt.Errorf("%w: %w", ErrNotDone, err)
	}
	// hashicorp/raft keeps the command after the call, and the caller can reuse its memory.
	answer, err := p.apply(ctx, raft.Log{Data: bytes.Clone(command), Extensions: encode(h, []byte(id))})
	switch {
	case err == nil:
		return answer.(judged), nil
	case errors.Is(err, raft.ErrNotLeader), errors.Is(err, raft.ErrLeadershipTransferInProgress), errors.Is(err, raft.ErrEnqueueTimeout):
		return judged{}, fmt.Errorf("%w: %w", ErrNotDone, err) // hashicorp/raft has not put it into its log
	}
	return judged{}, fmt.Errorf("%w: %w", ErrAskAgain, err)
}

// apply is raft.ApplyLog, but it ends with ctx: a raft.Future has no deadline.
func (p *Proposer) apply(ctx context.Context, l raft.Log) (answer any, err error) {
	var wait time.Duration // for a place in the queue; 0 is for ever
	if deadline, ok := ctx.Deadline(); ok {
		wait = max(time.Until(deadline), 1)
	}
	done := make(chan raft.ApplyFuture, 1)
	go func() { // can outlive the call: if a node stops, some futures never get an answer
		future := p.raft.ApplyLog(l, wait)
		future.Error()
		done <- future
	}()
	select {
	case future := <-done:
		if err := future.Error(); err != nil {
			return nil, err
		}
		return future.Response(), nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// stamp returns the time for the next entry. In each new term it first puts an entry into
// the log. When that one is applied, all entries of earlier leaders are, too. It does the same
// after each snapshot, which can be from raft.Restore, with another time and without limits.
func (p *Proposer) stamp(ctx context.Context) (once.Time, error) {
	select {
	case <-p.turn:
		defer func() { p.turn <- struct{}{} }()
	case <-ctx.Done():
		return 0, ctx.Err()
	}
	now := func() int64 { return time.Since(p.start).Milliseconds() }
	if snapshot := snapshotIndex(p.raft); p.term == 0 || p.term != p.raft.CurrentTerm() || p.snapshot != snapshot {
		l := p.limits
		if min(l.Window, l.Places, l.SessionBytes, l.ResultBytes, uint64(l.Retention)) == 0 {
			return 0, fmt.Errorf("a limit of the Proposer is 0: %+v; use once.DefaultLimits()", l)
		}
		limits, err := json.Marshal(l)
		if err != nil {
			return 0, err
		}
		b, err := p.begin(ctx, limits, 0)
		if err == nil && b.olderThan != 0 {
			b, err = p.begin(ctx, limits, b.olderThan) // a follower that has only now begun a table must know
		}
		if err != nil {
			return 0, err
		}
		p.term, p.snapshot = b.term, snapshot
		p.clock.Start(b.now, now())
	}
	return p.clock.Stamp(now()), nil
}

// begin puts a kindLimits into the log.
func (p *Proposer) begin(ctx context.Context, limits []byte, number uint64) (began, error) {
	answer, err := p.apply(ctx, raft.Log{Data: []byte(missing), Extensions: encode(header{Kind: kindLimits, Number: number}, limits)})
	if err != nil {
		return began{}, err
	}
	b, ok := answer.(began)
	if !ok {
		return began{}, errors.New(missing)
	}
	if b.forgetful || p.firstSnapshot > 0 && b.since > p.firstSnapshot {
		return began{}, errForgetful
	}
	return b, nil
}
