package replica

import (
	"errors"
	"fmt"

	"raftkv/api"
	"raftkv/raft"
)

// The functions below return the answer to a request without a result: a status, and why.
// The status decides whether and where a client asks again.
//
// These refusals come before the log, and have not asked the session table. So they say "this attempt
// did nothing", and never "nothing was done": an earlier attempt can have been applied.

// MustForward reports whether a server must pass a request to the leader. It does so only
// once: two servers that each take the other for the leader would send the request back and
// forth.
func MustForward(self, leader raft.ServerID, forwarded bool) bool {
	return !forwarded && leader != raft.None && leader != self
}

// Why a request has no answer from the leader.
var (
	ErrNotSent    = errors.New("the leader has certainly not received the request")
	ErrAnswerLost = errors.New("the leader may have received the request")
	ErrTooLate    = errors.New("the request has timed out")
	ErrRefused    = errors.New("the leader has not named a read index")
)

var (
	errNotLeader      = errors.New("this server does not lead")
	errLeadershipLost = errors.New("the leadership ended before the entry was applied")
)

// ForwardFailed returns the answer to a request that a follower has tried to forward. The
// follower never sends it again: only the client knows whether that is safe.
func ForwardFailed(err error) (api.Status, string) {
	switch {
	case errors.Is(err, ErrNotSent):
		return api.StatusNotLeader, "this server cannot reach the leader; this attempt did nothing; try again"
	case errors.Is(err, ErrTooLate):
		return api.StatusTimeout, Unknown("the leader did not answer in time")
	}
	return api.StatusFailedCommit, Unknown("the leader's answer was lost")
}

// Refuse returns the answer for an error of Raft.
func Refuse(err error) (api.Status, string) {
	if refusal, ok := errors.AsType[*api.RequestError](err); ok {
		return refusal.Status, refusal.Text
	}
	switch {
	case errors.Is(err, errLeadershipLost):
		return api.StatusFailedCommit, Unknown("this server lost its leadership before it learned the result")
	case isNotLeader(err):
		return api.StatusNotLeader, "this server does not lead; this attempt did nothing; ask the leader"
	case errors.Is(err, raft.ErrTransferring):
		return api.StatusBusy, "leadership is moving to another server; this attempt did nothing; try again"
	case errors.Is(err, raft.ErrBusy):
		return api.StatusBusy, "the leader is overloaded; this attempt did nothing; try again"
	}
	return api.StatusFailedCommit, fmt.Sprintf("%v; the request may have been applied or may still be", err)
}

// notUpgraded returns the answer to a command of a format that the store does not have yet.
func notUpgraded(needed, has int) (api.Status, string) {
	return api.StatusNotUpgraded, fmt.Sprintf(
		"this request needs format %d, and the cluster has format %d; this attempt did nothing; "+
			"install the new version on all servers, then run raftkv upgrade", needed, has)
}

// gaveUp returns the answer to a request that took too long, or whose server is stopping.
func gaveUp(waitedFor stage, stopping bool) (api.Status, string) {
	switch {
	case waitedFor == itsEntry && stopping:
		return api.StatusFailedCommit, Unknown("this server is stopping")
	case waitedFor == itsEntry:
		return api.StatusTimeout, Unknown("this server did not learn the result in time")
	case stopping:
		return api.StatusNotLeader, "this server is stopping; this attempt did nothing; ask another server"
	case waitedFor == readyLeader:
		return api.StatusBusy, "the new leader is still applying older entries; this attempt did nothing; try again"
	case waitedFor == newerState:
		return api.StatusTimeout, "this server is too far behind to answer this read in time"
	}
	return refuseRead(ErrTooLate)
}

// Unknown returns the text for a write that may have got into a log. It must not say that the
// write failed.
func Unknown(why string) string {
	return why + "; the write may have been applied or may still be; retry it only with the same ClientID and RequestID, or the same Idempotency-Key"
}

// refuseRead returns the answer if a read has got no read index. A read changes nothing,
// so the client can always try again.
func refuseRead(err error) (api.Status, string) {
	switch {
	case errors.Is(err, ErrNotSent):
		return api.StatusNotLeader, "this server cannot reach the leader; try again"
	case errors.Is(err, ErrTooLate):
		return api.StatusTimeout, "no majority has confirmed in time that this read is up to date"
	case errors.Is(err, ErrRefused):
		return api.StatusNotLeader, "the leader did not confirm this read; try again"
	case isNotLeader(err):
		return api.StatusNotLeader, "there is no leader to confirm that this read is up to date; try again"
	case errors.Is(err, raft.ErrBusy):
		return api.StatusBusy, "too many reads are waiting; try again"
	}
	return api.StatusNotLeader, "the leader's answer was lost; try again"
}

func isNotLeader(err error) bool {
	var notLeader *raft.NotLeaderError
	return errors.Is(err, errNotLeader) || errors.As(err, &notLeader)
}
