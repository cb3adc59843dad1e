package raft

// preVote is the state of three rules that protect a working leader.
//
//   - Pre-vote (thesis 9.6): a server starts an election only if it could win. So a
//     server does not raise its term while it is cut off.
//   - Stickiness (thesis 4.2.3): a server that hears a leader ignores requests for
//     votes.
//   - Quorum check (thesis 6.2): a leader resigns if a majority does not answer it.
//     So its clients look elsewhere, and the others stop protecting it.
//
// Each rule needs the next one. Without the quorum check a leader would be
// protected for ever if the answers to it are lost.
type preVote struct {
	// leaderContact says that a leader was heard within the minimum election
	// timeout.
	leaderContact bool

	round uint64            // counts this server's attempts
	votes map[ServerID]bool // those that have answered yes to the present attempt

	// For a leader: the followers that answered since the last quorum check, and
	// those that answered between that one and the one before.
	heard, heardBefore map[ServerID]bool
}

// startPreVote asks the other servers whether an election could be won.
func (cm *ConsensusModule) startPreVote() {
	cm.state = PreCandidate
	cm.leaderID = None
	cm.preVote.round++
	cm.preVote.votes = map[ServerID]bool{cm.id: true} // a pre-vote promises nothing, so it need not be durable
	cm.restartTimer(ElectionTimer)                    // without a result, try again
	for _, peerID := range cm.peerIDs {
		cm.send(peerID, PreVoteArgs{
			Term:         cm.currentTerm,
			CandidateID:  cm.id,
			Round:        cm.preVote.round,
			LastLogIndex: cm.log.lastIndex(),
			LastLogTerm:  cm.log.lastTerm(),
		})
	}
	cm.countPreVotes() // for a cluster of one
}

// handlePreVote answers like handleRequestVote in the next term, but changes
// nothing. It also restarts no timer, because this is not a vote.
func (cm *ConsensusModule) handlePreVote(from ServerID, args PreVoteArgs) {
	cm.send(from, PreVoteReply{
		Term:        cm.currentTerm,
		VoteGranted: args.Term == cm.currentTerm && cm.log.upToDate(args.LastLogIndex, args.LastLogTerm),
		AskedTerm:   args.Term,
		Round:       args.Round,
	})
}

func (cm *ConsensusModule) handlePreVoteReply(from ServerID, reply PreVoteReply) {
	if cm.state == PreCandidate && reply.AskedTerm == cm.currentTerm && reply.Round == cm.preVote.round && reply.VoteGranted {
		cm.preVote.votes[from] = true
		cm.countPreVotes()
	}
}

func (cm *ConsensusModule) countPreVotes() {
	if cm.configuration.quorum(func(id ServerID) bool { return cm.preVote.votes[id] }) {
		cm.preVote.votes = nil
		cm.startElection(false)
	}
}

// ignoresVoteRequest reports whether m asks for a vote while there is a working
// leader: this server leads, or hears a leader. Then the message is dropped with
// its term, because it could only depose that leader. Two servers are not
// ignored: the leader itself, because it has resigned, and a server that the
// leader has asked to take over.
func (cm *ConsensusModule) ignoresVoteRequest(m Message) bool {
	if cm.config.DisableQuorumCheck {
		return false
	}
	switch body := m.Body.(type) {
	case RequestVoteArgs:
		return !body.Transfer && cm.protectsLeader(m.From)
	case PreVoteArgs:
		return cm.protectsLeader(m.From)
	}
	return false
}

func (cm *ConsensusModule) protectsLeader(from ServerID) bool {
	return cm.state == Leader || cm.preVote.leaderContact && from != cm.leaderID
}

// heardFromLeader is called for each valid message of the current leader.
func (cm *ConsensusModule) heardFromLeader(round Round) {
	cm.heardRound = max(cm.heardRound, round)
	cm.restartTimer(ElectionTimer) // FOL-2
	if !cm.config.DisableQuorumCheck {
		cm.preVote.leaderContact = true
		cm.restartTimer(LeaderContactTimer)
	}
}

// startContact stops a restarted server from voting for an election timeout. The
// server may have answered a leader right before it stopped, and that leader's lease
// may rely on the answer (thesis 6.4.1).
func (cm *ConsensusModule) startContact() {
	if cm.currentTerm > 0 && !cm.config.DisableQuorumCheck {
		cm.preVote.leaderContact = true
		cm.restartTimer(LeaderContactTimer)
	}
}

func (cm *ConsensusModule) startQuorumCheck() {
	if cm.config.DisableQuorumCheck {
		return
	}
	// While it leads, a server hears no leader. Otherwise it would still protect
	// its predecessor after it has resigned.
	cm.preVote.leaderContact = false
	cm.stopTimer(LeaderContactTimer)
	cm.preVote.heard, cm.preVote.heardBefore = map[ServerID]bool{}, map[ServerID]bool{}
	cm.restartTimer(QuorumCheckTimer)
}

// checkQuorum makes a leader resign if a majority has not answered for an
// election timeout. The term does not change.
func (cm *ConsensusModule) checkQuorum() {
	if cm.configuration.quorum(func(id ServerID) bool { return id == cm.id || cm.preVote.heard[id] }) {
		cm.preVote.heard, cm.preVote.heardBefore = cm.preVote.heardBefore, cm.preVote.heard
		clear(cm.preVote.heard)
		cm.restartTimer(QuorumCheckTimer)
		cm.checkAbsences()
		return
	}
	cm.becomeFollower(cm.currentTerm, None)
}

// heardFromFollower is called when a follower has answered a message of a round.
func (cm *ConsensusModule) heardFromFollower(id ServerID, round Round) {
	if !cm.config.DisableQuorumCheck {
		cm.preVote.heard[id] = true
	}
	if round > cm.reads.acked[id] && round <= cm.reads.round {
		cm.reads.acked[id] = round
		cm.confirmRound()
	}
}

// heardLately reports whether a follower has answered within the last one to two
// election timeouts.
func (cm *ConsensusModule) heardLately(id ServerID) bool {
	return cm.config.DisableQuorumCheck || cm.preVote.heard[id] || cm.preVote.heardBefore[id]
}
