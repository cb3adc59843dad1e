package parts

import (
	"errors"

	"raftkv/internal/core"
	snapshots "raftkv/part6-snapshots"
	reads "raftkv/part7-reads"
	part "raftkv/part8-membership"
	"raftkv/raft"
)

// Part6 starts the Raft of part 6. It has the signature of core.New.
func Part6(config raft.Config, saved raft.PersistentState) (core.Core, raft.Effects, error) {
	cm, out := snapshots.NewConsensusModule(snapshots.ServerID(config.ID), peers[snapshots.ServerID](config), recast[snapshots.PersistentState](stateOfPart(saved)))
	return newPartAdapter(config, saved, asPart8(cm), recast[part.Effects](out), 6)
}

// Part7 starts the Raft of part 7. It has the signature of core.New.
func Part7(config raft.Config, saved raft.PersistentState) (core.Core, raft.Effects, error) {
	cm, out := reads.NewConsensusModule(reads.ServerID(config.ID), peers[reads.ServerID](config), recast[reads.PersistentState](stateOfPart(saved)))
	return newPartAdapter(config, saved, asPart8(cm), recast[part.Effects](out), 7)
}

// Part8 starts the Raft of part 8, which has no learners. It has the signature of core.New.
func Part8(config raft.Config, saved raft.PersistentState) (core.Core, raft.Effects, error) {
	cm, out := part.NewConsensusModule(part.ServerID(config.ID), recast[[]part.ServerID](config.Configuration.Voters), stateOfPart(saved))
	return newPartAdapter(config, saved, cm, out, 8)
}

// module is the ConsensusModule of part 6, 7 or 8.
type module[Event, Effects, Status, Entry any, Index, ID ~uint64] interface {
	Step(Event) Effects
	Status() Status
	Entry(Index) (Entry, bool)
	Progress(ID) (next, match Index, ok bool)
}

// module8 is a module with the types of part 8. Those types have every field that the types of parts
// 6 and 7 have, so asPart8 can wrap the two earlier parts, and one adapter serves all three.
type module8 = module[part.Event, part.Effects, part.Status, part.LogEntry, part.Index, part.ServerID]

func asPart8[Event, Effects, Status, Entry any, Index, ID ~uint64](cm module[Event, Effects, Status, Entry, Index, ID]) module8 {
	return recastModule[Event, Effects, Status, Entry, Index, ID]{cm}
}

type recastModule[Event, Effects, Status, Entry any, Index, ID ~uint64] struct {
	cm module[Event, Effects, Status, Entry, Index, ID]
}

func (m recastModule[Event, _, _, _, _, _]) Step(event part.Event) part.Effects {
	return recast[part.Effects](m.cm.Step(recast[Event](event)))
}

func (m recastModule[_, _, _, _, _, _]) Status() part.Status {
	return recast[part.Status](m.cm.Status())
}

func (m recastModule[_, _, _, _, Index, _]) Entry(i part.Index) (part.LogEntry, bool) {
	e, ok := m.cm.Entry(Index(i))
	return recast[part.LogEntry](e), ok
}

func (m recastModule[_, _, _, _, _, ID]) Progress(peer part.ServerID) (next, match part.Index, ok bool) {
	nextIndex, matchIndex, ok := m.cm.Progress(ID(peer))
	return part.Index(nextIndex), part.Index(matchIndex), ok
}

// partAdapter adapts part 6, 7 or 8 to core.Core. Unlike the adapters of parts 1 to 3, it translates
// the part's messages into those of package raft, because the checks of snapshots and reads inspect
// the messages.
type partAdapter struct {
	number int // 6, 7 or 8
	config raft.Config
	cm     module8
	status part.Status // after the latest step
	round  raft.Round  // the latest heartbeat round that the server has sent as leader; 0 if it is not the leader
	timers timers

	snapshot        raft.Snapshot  // the part's current snapshot
	pendingInstalls []raft.Message // InstallSnapshot messages whose snapshots are not yet on the disk
}

func newPartAdapter(config raft.Config, saved raft.PersistentState, cm module8, out part.Effects, number int) (core.Core, raft.Effects, error) {
	n := &partAdapter{number: number, config: config, cm: cm, status: cm.Status(), snapshot: saved.Snapshot}
	return n, n.effects(out, false), nil
}

func (n *partAdapter) Step(event raft.Event) (effects raft.Effects) {
	timeout := func(kind raft.TimerKind, number raft.TimerNumber, event part.Event) raft.Effects {
		if number != n.timers.running[kind] {
			return raft.Effects{}
		}
		return n.step(event)
	}
	switch ev := event.(type) {
	case raft.ElectionTimeout:
		return n.skipPreVote(timeout(raft.ElectionTimer, ev.Number, part.ElectionTimeout{}))
	case raft.HeartbeatTimeout:
		return timeout(raft.HeartbeatTimer, ev.Number, part.HeartbeatTimeout{})
	case raft.LeaderContactTimeout:
		return timeout(raft.LeaderContactTimer, ev.Number, part.ContactTimeout{})
	case raft.QuorumCheckTimeout:
		return timeout(raft.QuorumCheckTimer, ev.Number, part.ContactTimeout{})
	case raft.Message:
		return n.receive(ev)
	case raft.Saved:
		return n.step(recast[part.Saved](ev))
	case raft.SnapshotStored:
		return n.snapshotStored(ev.Snapshot)
	case raft.ChangeConfiguration:
		return n.changeConfiguration(ev)
	case raft.Submit:
		for _, command := range ev.Commands {
			effects.Merge(n.step(part.Submit{Command: command}))
		}
	case raft.Read:
		for _, id := range ev.Requests {
			effects.Merge(n.step(part.Read{ID: part.ReadID(id)}))
		}
	}
	return effects
}

func (n *partAdapter) step(event part.Event) raft.Effects {
	reset := false // whether a snapshot that this event installs replaces the whole log
	if m, ok := event.(part.Message); ok {
		if args, ok := m.Body.(part.InstallSnapshotArgs); ok {
			e, has := n.cm.Entry(args.LastIncludedIndex)
			reset = !has || e.Term != args.LastIncludedTerm
		}
	}
	out := n.cm.Step(event)
	if n.status = n.cm.Status(); n.status.State != part.Leader {
		n.round = 0
	}
	return n.effects(out, reset)
}

func (n *partAdapter) receive(m raft.Message) (effects raft.Effects) {
	switch body := m.Body.(type) {
	case raft.InstallSnapshotArgs:
		if body.Term >= raft.Term(n.status.Term) && body.Snapshot.Index > raft.Index(n.status.CommitIndex) {
			n.pendingInstalls = append(n.pendingInstalls, m)
			// The part gets the real message only when the snapshot is on the disk. Until then it
			// must still recognize the sender as its leader, so give it an empty snapshot of the same
			// term, and drop its reply.
			effects = n.step(part.Message{From: part.ServerID(m.From), To: part.ServerID(m.To), Body: part.InstallSnapshotArgs{Term: part.Term(body.Term)}})
			effects.SendAfter, effects.Receive = nil, []raft.Chunk{{Snapshot: body.Snapshot, Data: body.Data}}
			return effects
		}
	case raft.RequestVoteArgs, raft.PreVoteArgs:
		effects = n.skipStickiness(m)
	}
	effects.Merge(n.step(messageOfPart(m)))
	return effects
}

// skipPreVote lets a precandidate win its pre-vote at once, if the test has set
// Config.DisablePreVote. Parts 7 and 8 have no such option, so the adapter answers the pre-vote
// requests itself.
func (n *partAdapter) skipPreVote(effects raft.Effects) raft.Effects {
	if !n.config.DisablePreVote || n.status.State != part.PreCandidate {
		return effects
	}
	asked := effects.SendAfter
	effects.SendAfter = nil
	for _, m := range asked {
		args := m.Body.(raft.PreVoteArgs)
		yes := raft.PreVoteReply{Term: args.Term, VoteGranted: true, AskedTerm: args.Term, Round: args.Round}
		effects.Merge(n.step(messageOfPart(raft.Message{From: m.To, To: m.From, Body: yes})))
	}
	return effects
}

// skipStickiness makes a server consider a vote request even if it has recently heard from a
// leader. (Ignoring such requests is called leader stickiness.) This is for tests that set
// Config.DisableQuorumCheck, which turns off both stickiness and the leader's quorum check.
//
// Parts 7 and 8 have no such option. They have one "contact timer" for both purposes: when it fires, a
// follower stops ignoring vote requests, and a leader checks whether a majority has replied. So the
// adapter never starts that timer, and fires it here instead. It fires the timer twice, because a leader
// steps down only after a whole period without replies.
func (n *partAdapter) skipStickiness(m raft.Message) (effects raft.Effects) {
	if n.config.DisableQuorumCheck && n.number >= 7 && (n.status.State != part.Leader || m.Term() > raft.Term(n.status.Term)) {
		effects = n.step(part.ContactTimeout{})
		effects.Merge(n.step(part.ContactTimeout{}))
	}
	return effects
}

// changeConfiguration asks part 8 to change the set of voters.
func (n *partAdapter) changeConfiguration(ev raft.ChangeConfiguration) raft.Effects {
	if len(ev.Next.Learners) > 0 {
		panic("the parts have no learners")
	}
	out := n.cm.Step(recast[part.ChangeConfiguration](ev.Next))
	n.status = n.cm.Status()
	effects, answer := n.effects(out, false), raft.Answer{Request: ev.Request}
	switch {
	case errors.Is(out.ChangeErr, part.ErrChanging):
		answer.Err = raft.ErrChanging
	case errors.Is(out.ChangeErr, part.ErrNoVoters):
		answer.Err = raft.ErrConfig
	case out.ChangeErr != nil:
		answer.Err = n.notLeader()
	}
	effects.Answers = append(effects.Answers, answer)
	return effects
}

func (n *partAdapter) notLeader() error {
	return &raft.NotLeaderError{Leader: raft.ServerID(n.status.LeaderID), Term: raft.Term(n.status.Term)}
}

// effects translates the effects of one step of the part into those of package raft. If reset is
// true, a snapshot in out.Save replaces the whole log.
func (n *partAdapter) effects(out part.Effects, reset bool) (effects raft.Effects) {
	if s := out.Submitted; s.Index != 0 {
		effects.Submitted = []raft.Submitted{{FirstIndex: raft.Index(s.Index), Term: raft.Term(s.Term)}}
	} else if s.Err != nil {
		effects.Submitted = []raft.Submitted{{Err: n.notLeader()}}
	}
	for _, r := range out.Reads {
		answer := raft.Answer{Request: raft.RequestID(r.ID), Index: raft.Index(r.Index)}
		if r.Err != nil {
			answer.Err = n.notLeader()
		}
		effects.Answers = append(effects.Answers, answer)
	}
	effects.Save, effects.Compact = n.save(out.Save, reset)
	for _, e := range out.Commit {
		effects.Commit = append(effects.Commit, n.commitEntry(e))
	}
	effects.Send, effects.SendAfter = n.messages(out.Send), n.messages(out.SendAfter)

	var actions [len(raft.Timers{})]part.TimerAction
	copy(actions[:], out.Timers[:part.ContactTimer])
	if action := out.Timers[part.ContactTimer]; action != part.LeaveTimer && !n.config.DisableQuorumCheck {
		// Where a part has one contact timer, package raft has one timer for followers and another
		// for leaders.
		actions[raft.LeaderContactTimer], actions[raft.QuorumCheckTimer] = action, part.StopTimer
		if n.status.State == part.Leader {
			actions[raft.LeaderContactTimer], actions[raft.QuorumCheckTimer] = part.StopTimer, action
		}
	}
	effects.Timers = changes(&n.timers, actions[:])
	return effects
}

func (n *partAdapter) commitEntry(e part.CommitEntry) raft.CommitEntry {
	entry := raft.CommitEntry{Index: raft.Index(e.Index), Term: raft.Term(e.Term), Kind: raftKinds[e.Kind], Command: e.Command}
	switch e.Kind {
	case part.EntrySnapshot:
		entry.Command, entry.Installed = nil, &raft.InstalledSnapshot{Snapshot: decodeLabel(e.Command)}
	case part.EntryConfiguration:
		inLog, _ := n.Entry(entry.Index)
		entry.Command = inLog.Command
	}
	return entry
}

func (n *partAdapter) Status() raft.Status {
	s := n.status
	status := raft.Status{
		ID: raft.ServerID(s.ID), State: state(s.State.String()), Term: raft.Term(s.Term),
		VotedFor: raft.ServerID(s.VotedFor), LeaderID: raft.ServerID(s.LeaderID),
		CommitIndex: raft.Index(s.CommitIndex), LastApplied: raft.Index(s.LastApplied), SavedIndex: raft.Index(s.SavedIndex),
		LastIndex: raft.Index(s.LastIndex), LastTerm: raft.Term(s.LastTerm),
		FirstIndex: raft.Index(s.SnapshotIndex) + 1, SnapshotIndex: raft.Index(s.SnapshotIndex),
		ConfigurationIndex: raft.Index(s.ConfigurationIndex), Round: n.round,
	}
	if s.ConfigurationIndex <= s.SnapshotIndex { // a part's snapshot does not record the index of its configuration entry
		status.ConfigurationIndex = n.snapshot.ConfigurationIndex
	}
	return status
}

func (n *partAdapter) Configuration() raft.Configuration {
	if n.number < 8 {
		return n.config.Configuration
	}
	return configurationOf(n.status.Configuration)
}

func (n *partAdapter) Entry(i raft.Index) (raft.LogEntry, bool) {
	e, ok := n.cm.Entry(part.Index(i))
	return entryOfRaft(e), ok
}

func (n *partAdapter) Progress(peer raft.ServerID) (next, match raft.Index, ok bool) {
	nextIndex, matchIndex, ok := n.cm.Progress(part.ServerID(peer))
	return raft.Index(nextIndex), raft.Index(matchIndex), ok
}

// snapshotStored handles a snapshot that has reached the disk: either the server's own, or one that a
// leader has sent. A part saves a snapshot and its log in one write, but package raft stores the
// snapshot first. So the adapter holds back a leader's InstallSnapshot message, and delivers it to
// the part here.
func (n *partAdapter) snapshotStored(s raft.Snapshot) (effects raft.Effects) {
	pendingInstalls := n.pendingInstalls
	n.pendingInstalls = nil
	for _, m := range pendingInstalls {
		switch index := m.Body.(raft.InstallSnapshotArgs).Snapshot.Index; {
		case index == s.Index:
			effects.Merge(n.step(messageOfPart(m)))
		case index > s.Index:
			n.pendingInstalls = append(n.pendingInstalls, m)
		}
	}
	effects.Merge(n.step(part.Compact{Index: part.Index(s.Index), Data: encodeLabel(s)}))
	return effects
}
