package raft

import (
	"errors"
	"slices"
)

// ErrTransferAborted reports that the other server did not take over within an
// election timeout. This server still leads. The caller can ask again.
var ErrTransferAborted = errors.New("raft: the other server did not take over in time; this one still leads")

// ErrTransferring reports that the leader is handing over and accepts nothing
// new. Nothing was appended. Try again after a pause.
var ErrTransferring = errors.New("raft: leadership is being handed over, try again")

// ErrNotVoter reports a transfer to a server that has no vote.
var ErrNotVoter = errors.New("raft: only a voter can lead")

// transfer is a hand-over that is under way (thesis 3.10). It ends with the
// leadership.
type transfer struct {
	to      ServerID // None if there is no transfer
	sent    bool     // TimeoutNow was sent
	waiting []RequestID
}

// handleTransferLeadership begins to hand over. From now on the leader accepts no
// command, so that the other server's log can catch up.
func (cm *ConsensusModule) handleTransferLeadership(ev TransferLeadership) {
	switch to := cm.transferTarget(ev.To); {
	case cm.state != Leader:
		cm.answer(&NotLeaderError{Leader: cm.leaderID, Term: cm.currentTerm}, ev.Request)
	case ev.To == cm.id:
		cm.answer(nil, ev.Request)
	case !cm.configuration.IsVoter(to):
		cm.answer(ErrNotVoter, ev.Request)
	case cm.transfer.to == to:
		cm.transfer.waiting = append(cm.transfer.waiting, ev.Request)
	case cm.transfer.to != None:
		cm.answer(ErrTransferring, ev.Request)
	default:
		cm.transfer = transfer{to: to, waiting: []RequestID{ev.Request}}
		cm.restartTimer(TransferTimer)
		cm.advanceTransfer()
	}
}

// transferTarget returns the next leader: the server that was asked for, or else
// the voter with the longest log. Voters that have responded recently come first,
// because in an idle cluster a dead voter's log is as long as any other.
func (cm *ConsensusModule) transferTarget(asked ServerID) ServerID {
	if asked != None {
		return asked
	}
	voters := cm.configuration.Voters
	alive := slices.DeleteFunc(slices.Clone(voters), func(id ServerID) bool { return id == cm.id || !cm.heardLately(id) })
	if len(alive) > 0 {
		voters = alive
	}
	best := None
	for _, id := range voters {
		if id != cm.id && (best == None || cm.matchIndex[id] > cm.matchIndex[best]) {
			best = id
		}
	}
	return best
}

// advanceTransfer sends TimeoutNow when the other server has our whole log.
func (cm *ConsensusModule) advanceTransfer() {
	t := &cm.transfer
	switch {
	case t.to == None:
	case !cm.configuration.IsVoter(t.to):
		cm.abortTransfer(ErrNotVoter) // it has lost its vote
	case !t.sent && cm.matchIndex[t.to] == cm.log.lastIndex():
		t.sent = true
		cm.reads.released = true // before the message leaves, see leaseRound
		cm.sendNow(t.to, TimeoutNowArgs{Term: cm.currentTerm, LeaderID: cm.id, Round: cm.reads.round})
	}
}

// abortTransfer ends a transfer, and this server still leads. If TimeoutNow was
// sent, the other server may still win an election. That is safe, like any
// election.
func (cm *ConsensusModule) abortTransfer(err error) {
	cm.answer(err, cm.transfer.waiting...)
	cm.transfer = transfer{}
	cm.stopTimer(TransferTimer)
}

// handleTransferTimeout ends a transfer that took too long. If the leader hands
// over because it has lost its vote, it steps down anyway.
func (cm *ConsensusModule) handleTransferTimeout() {
	if cm.configuration.IsVoter(cm.id) {
		cm.abortTransfer(ErrTransferAborted)
		return
	}
	cm.becomeFollower(cm.currentTerm, None)
}

// endTransfer answers the requests for a transfer when this server no longer
// leads.
func (cm *ConsensusModule) endTransfer() {
	if cm.transfer.to != None {
		cm.abortTransfer(nil)
	}
}

// handleTimeoutNow starts an election without a timeout and without a pre-vote,
// because the leader wants it. It ignores a late copy, which could only depose a
// working leader: its term is old, or this server has answered a later round
// since. After a restart this server has forgotten what it answered, so it must
// first hear from the leader again.
func (cm *ConsensusModule) handleTimeoutNow(from ServerID, args TimeoutNowArgs) {
	if args.Term == cm.currentTerm && from == cm.leaderID && args.Round >= cm.heardRound && cm.mayCampaign() {
		cm.startElection(true)
	}
}
