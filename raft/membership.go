package raft

import (
	"errors"
	"fmt"
	"slices"
)

// Errors of ChangeConfiguration. Nothing was appended.
var (
	// ErrChanged reports that the configuration is not the one that the change
	// was made for. Read the present one; the change may already be done.
	ErrChanged = errors.New("raft: the configuration has changed; read it again")

	// ErrChanging reports that an earlier change is not finished, or that a new
	// leader is not ready for one. Try again after a pause.
	ErrChanging = errors.New("raft: another change of the configuration is in progress, try again")

	// ErrNotCaughtUp reports that a new voter is too far behind, or has not
	// responded recently. Add the server as a learner first, and wait.
	ErrNotCaughtUp = errors.New("raft: a server must have caught up as a learner before it votes")
)

// placedConfiguration is a configuration and its place in the log.
type placedConfiguration struct {
	index Index
	Configuration
}

// startConfiguration finds the configuration in force when this server starts.
func (cm *ConsensusModule) startConfiguration(s Snapshot) {
	if s.Index == 0 {
		cm.baseConfiguration(0, cm.config.Configuration)
	} else {
		cm.baseConfiguration(s.ConfigurationIndex, s.Configuration)
	}
	cm.findConfigurations(s.Index + 1)
}

// baseConfiguration makes c the only known configuration. c is committed at
// index.
func (cm *ConsensusModule) baseConfiguration(index Index, c Configuration) {
	cm.configurations = []placedConfiguration{{index, c}}
	cm.useConfiguration()
}

// findConfigurations reads the log from index on, which has changed. A
// configuration is in force as soon as it is in the log, committed or not (§6).
// If its entry is overwritten, the one before it is in force again. Two are
// enough, because a leader begins a change only when the last one is committed.
func (cm *ConsensusModule) findConfigurations(from Index) {
	found := slices.Clip(cm.configurations)                            // so that append copies
	gone := slices.IndexFunc(found, func(c placedConfiguration) bool { // indexes rise, so all later ones are gone, too
		return c.index >= from && c.index > cm.commitIndex
	})
	changed := gone >= 0
	if changed {
		found = found[:gone:gone]
	}
	for i := from; i <= cm.log.lastIndex(); i++ {
		if e := cm.log.entry(i); e.Kind == EntryConfiguration {
			c, err := DecodeConfiguration(e.Command)
			cm.assertf(err == nil, "entry %d holds no configuration", i) // DecodeEntry checks it
			found, changed = append(found, placedConfiguration{i, c}), true
		}
	}
	if changed {
		cm.configurations = found[max(0, len(found)-2):]
		cm.useConfiguration()
	}
}

// forgetConfiguration drops the older configuration when the latest one is
// committed. First the leader sends once more to all servers, so that those that
// have left learn it.
func (cm *ConsensusModule) forgetConfiguration() {
	if len(cm.configurations) < 2 || cm.configurationIndex > cm.commitIndex {
		return
	}
	if cm.state == Leader {
		cm.leaderSendAEs()
	}
	cm.configurations = cm.configurations[1:]
	cm.useConfiguration()
}

// useConfiguration puts the latest configuration in force. The members of the one
// before also get entries while that one may still count.
func (cm *ConsensusModule) useConfiguration() {
	latest := cm.configurations[len(cm.configurations)-1]
	cm.configuration, cm.configurationIndex = latest.Configuration, latest.index
	var members []ServerID
	for _, c := range cm.configurations {
		members = append(members, c.Members()...)
	}
	before := cm.peerIDs
	cm.peerIDs = slices.DeleteFunc(sortedIDs(members), func(id ServerID) bool { return id == cm.id })
	if cm.state != Leader {
		return
	}
	for _, id := range before {
		if !slices.Contains(cm.peerIDs, id) {
			cm.stopFollowing(id)
		}
	}
	for _, id := range cm.peerIDs {
		if !slices.Contains(before, id) {
			cm.startFollowing(id)
			cm.windows[id].since = cm.reads.round + 1
		}
	}
}

// mayCampaign reports whether this server can start an election. It must be a
// voter, or have been one before a change that is not known to be committed. Such
// a server may have the only log that can win. It does not count its own vote if
// the latest configuration has it no longer (pitfall MB-04).
func (cm *ConsensusModule) mayCampaign() bool {
	for _, c := range cm.configurations {
		if c.IsVoter(cm.id) && !cm.meansAnother(c.Configuration) {
			return true
		}
	}
	return false
}

// meansAnother reports whether c describes the server that this one replaces,
// under the same id (Config.AddedAfter). The votes and entries of that server are
// lost, so this server must not vote or lead in its name.
func (cm *ConsensusModule) meansAnother(c Configuration) bool {
	return cm.config.AddedAfter != 0 && c.Address(cm.id).Since <= cm.config.AddedAfter
}

// handleChangeConfiguration begins a change (§6). If the voters change, it takes
// two steps. The first is a joint configuration, in which neither the old nor the
// new voters can decide alone. When that is committed, the new configuration
// follows.
func (cm *ConsensusModule) handleChangeConfiguration(ev ChangeConfiguration) {
	next, err := cm.planChange(ev)
	if err != nil {
		cm.answer(err, ev.Request)
		return
	}
	if !next.Equal(cm.configuration) {
		cm.appendConfiguration(next)
	}
	cm.out.Answers = append(cm.out.Answers, Answer{Request: ev.Request, Index: cm.configurationIndex})
}

// planChange returns the first configuration of a change. If there is nothing to
// change, it returns the present one.
func (cm *ConsensusModule) planChange(ev ChangeConfiguration) (Configuration, error) {
	now, next := cm.configuration, ev.Next
	next.Addresses = cm.sinceWhen(next.Addresses)
	switch {
	case cm.state != Leader:
		return now, &NotLeaderError{Leader: cm.leaderID, Term: cm.currentTerm}
	case cm.transfer.to != None:
		return now, ErrTransferring
	case !cm.committedOwn():
		// A new leader does not know yet whether the last change is committed.
		// With changes of one server at a time, a change here would even be
		// unsafe (raft-dev 2015, pitfall MB-01).
		return now, ErrChanging
	case cm.configurationIndex > cm.commitIndex:
		// This also covers a joint configuration: when it is committed,
		// finishChange has already appended the next one.
		return now, ErrChanging
	case next.Equal(now):
		return now, nil // the change is already done
	case ev.Expected != cm.configurationIndex:
		return now, ErrChanged
	case next.Joint():
		return now, fmt.Errorf("%w: leave OldVoters empty; this package sets them", ErrConfig)
	}
	if !slices.Equal(next.Voters, now.Voters) {
		next.OldVoters = now.Voters
		next = next.WithAddresses(mergeAddresses(next.Addresses, now.Addresses)...)
	}
	for _, c := range []Configuration{ev.Next, next} {
		if err := c.check(); err != nil {
			return now, err
		}
	}
	for _, id := range next.Voters {
		if !now.IsVoter(id) && !cm.caughtUp(id) {
			return now, fmt.Errorf("server %d: %w", id, ErrNotCaughtUp)
		}
	}
	return next, nil
}

// sinceWhen sets Since in the addresses. A present member keeps its value. A new
// one gets the index of the configuration that is being planned.
func (cm *ConsensusModule) sinceWhen(addresses []Address) []Address {
	addresses = slices.Clone(addresses)
	for i, a := range addresses {
		addresses[i].Since = cm.log.lastIndex() + 1
		if cm.configuration.Has(a.ID) {
			addresses[i].Since = cm.configuration.Address(a.ID).Since
		}
	}
	return addresses
}

// mergeAddresses returns first and those of second whose ids are not in first.
func mergeAddresses(first, second []Address) []Address {
	merged := slices.Clone(first)
	for _, a := range second {
		if !slices.ContainsFunc(first, func(b Address) bool { return a.ID == b.ID }) {
			merged = append(merged, a)
		}
	}
	return merged
}

// caughtUp reports whether a learner can become a voter. It must have answered
// recently. It must have the entry that added it. All committed entries that it
// lacks must fit into one message. A server that replaces another one, under the same id, cannot
// vote until it knows that it takes part (meansAnother). Without its vote the
// cluster might have no majority.
func (cm *ConsensusModule) caughtUp(id ServerID) bool {
	match := cm.matchIndex[id]
	return cm.configuration.Has(id) && cm.heardLately(id) && match+1 >= cm.log.first && match > 0 &&
		match >= cm.configuration.Address(id).Since &&
		encodedSize(cm.log.slice(match+1, cm.commitIndex)) <= cm.config.MaxBatchBytes
}

// appendConfiguration puts a configuration into the log and into force.
func (cm *ConsensusModule) appendConfiguration(c Configuration) {
	cm.appendToLog(LogEntry{Term: cm.currentTerm, Kind: EntryConfiguration, Command: c.AppendTo(nil)})
	cm.findConfigurations(cm.log.lastIndex())
	cm.leaderSendAEs() // to new servers, too
}

// finishChange takes the next step of a change when its configuration is
// committed. A new leader also gets here: its first own entry commits the change
// as well.
func (cm *ConsensusModule) finishChange() {
	if cm.configurationIndex > cm.commitIndex {
		return
	}
	switch c := cm.configuration; {
	case c.Joint():
		next := c
		next.OldVoters = nil
		cm.appendConfiguration(next.WithAddresses(c.Addresses...))
	case !c.IsVoter(cm.id):
		// The entry that removes this leader is committed, so the other voters
		// can continue (pitfall MB-07). If the leader left without a hand-over,
		// they would wait for an election timeout.
		cm.leave()
	}
}

// leave hands over to the voter whose log is the most complete. If that fails,
// this server still steps down, see handleTransferTimeout.
func (cm *ConsensusModule) leave() {
	cm.advanceTransfer() // ends a transfer whose target leaves, too
	if cm.transfer.to == None {
		cm.transfer = transfer{to: cm.transferTarget(None)}
		cm.restartTimer(TransferTimer)
		cm.advanceTransfer()
	}
}
