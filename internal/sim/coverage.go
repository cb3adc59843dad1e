package sim

import (
	"fmt"
	"slices"
	"strings"

	"raftkv/raft"
)

// Event is something that a good simulation meets now and then. If many seeds never meet it,
// they have proved little.
type Event int

// The smallest profile that can meet an event, as an index of Profiles.
const (
	elections = iota
	commands
	persistence
	full
	coordination
	limits
)

// The events.
var (
	ElectionWon            = newEvent(elections, "elections won")
	SplitVote              = newEvent(elections, "elections without a winner")
	PreVoteRefused         = newEvent(full, "pre-votes refused")
	LateVote               = newEvent(elections, "votes of an earlier election ignored")
	StaleReply             = newEvent(elections, "replies to an earlier leadership ignored")
	OldLeaderRefused       = newEvent(elections, "AppendEntries of an old leader refused")
	QuorumCheckFailed      = newEvent(full, "leaders resigned for want of a majority")
	StaleTimer             = newEvent(elections, "timers fired that had been restarted")
	LeaderCrash            = newEvent(persistence, "leaders crashed")
	LeaderCrashUncommitted = newEvent(persistence, "leaders crashed between append and commit")
	Restart                = newEvent(persistence, "restarts")

	// Crashes at each trigger, in the order of the triggers.
	CrashOnWinning    = newEvent(persistence, "crashes right around winning")
	CrashOnVoting     = newEvent(persistence, "crashes right around voting")
	CrashOnAppending  = newEvent(persistence, "crashes right around appending")
	CrashOnCommitting = newEvent(persistence, "crashes right around committing")
	CrashOnSaving     = newEvent(persistence, "crashes planned for the middle of a save")
	CrashOnSnapshot   = newEvent(full, "crashes right around a snapshot")
	CrashOnTransfer   = newEvent(full, "crashes right around a transfer")
	CrashOnChange     = newEvent(full, "crashes right around a change of the members")

	CrashInSave                = newEvent(persistence, "crashes while a save was under way")
	CrashInRecovery            = newEvent(full, "power lost again during a restart")
	SectorsLost                = newEvent(full, "crashes that took sectors of the last save")
	SaveFailed                 = newEvent(full, "saves that failed")
	SaveMerged                 = newEvent(persistence, "saves of two or more events")
	PowerCutEverywhere         = newEvent(persistence, "power cuts of all servers")
	Pause                      = newEvent(elections, "pauses of a server")
	NetworkSplit               = newEvent(elections, "splits of the network")
	OneWayCut                  = newEvent(elections, "links cut in one direction")
	ConflictTruncated          = newEvent(commands, "conflicting entries cut from a log")
	WindowUsed                 = newEvent(full, "several messages with entries under way to one follower")
	SubmitRefused              = newEvent(commands, "commands refused by the core")
	DuplicateAnswered          = newEvent(commands, "duplicates answered from the session table")
	DuplicateAfterLeaderChange = newEvent(commands, "duplicates answered under another leader than the first copy")
	UnknownThenApplied         = newEvent(commands, "calls that found their result after an unknown attempt")
	CallUnknown                = newEvent(commands, "calls that ended unknown")
	CallNotApplied             = newEvent(commands, "calls that ended not applied")
	LateCopyRefused            = newEvent(commands, "late copies of settled requests refused")
	WindowExceeded             = newEvent(commands, "requests beyond the session's window")
	WaiterLost                 = newEvent(commands, "requests answered unknown when leadership was lost")
	ServerTimeout              = newEvent(commands, "requests that the server gave up")
	Forwarded                  = newEvent(commands, "requests forwarded to the leader")
	ResultDropped              = newEvent(commands, "repetitions whose recorded result had been dropped")
	SpareAnswered              = newEvent(full, "dropped results that a server filled in from its spare copies")
	Halves                     = newEvent(full, "networks that fell into halves")
	Bridge                     = newEvent(full, "halves joined by one server")
	Ring                       = newEvent(full, "networks that were a ring")
	Deaf                       = newEvent(full, "servers that were heard and heard nobody")
	Mute                       = newEvent(full, "servers that heard and were heard by nobody")
	FastClock                  = newEvent(full, "clocks that ran fast for a while")
	SlowClock                  = newEvent(full, "clocks that ran slow for a while")
	DiskFull                   = newEvent(full, "disks without room")
	StoppedByFullDisk          = newEvent(full, "servers stopped for want of room in a save")
	NotRemembered              = newEvent(full, "servers stopped for want of room for a name")
	BitFlipped                 = newEvent(full, "bits flipped on a disk")
	RotRefused                 = newEvent(full, "starts refused for a flipped bit")
	DiskWiped                  = newEvent(full, "servers back with an empty disk")
	WipedElection              = newEvent(full, "elections that a server with an empty disk began")
	DiskBack                   = newEvent(full, "old disks put back")
	DiskLost                   = newEvent(full, "disks lost for good")
	StoreRefused               = newEvent(full, "messages refused because of another disk")
	CrashInHandshake           = newEvent(full, "power lost while a new peer was written down")
	TornTail                   = newEvent(full, "torn tails cut off in a restart")
	SaveHung                   = newEvent(persistence, "saves that hung")
	RequestDoubled             = newEvent(full, "requests doubled on the way")
	NumberTaken                = newEvent(full, "requests whose number another client of the session had used")
	NumberSettled              = newEvent(full, "requests whose number another client of the session had settled")
	ClientRestarted            = newEvent(full, "clients that died in a call and came back")
	ResumedFound               = newEvent(full, "resumed calls that had been carried out before")
	SnapshotTaken              = newEvent(full, "snapshots taken")
	SnapshotFailed             = newEvent(full, "snapshots given up for a disk's fault")
	SnapshotInterrupted        = newEvent(full, "snapshots interrupted by a crash")
	SnapshotInstalled          = newEvent(full, "snapshots installed")
	InstalledUnderWrites       = newEvent(full, "snapshots installed while the log had gone on")
	SnapshotSpoiled            = newEvent(full, "snapshots that had come with other bytes")
	ReceivedAnew               = newEvent(full, "snapshots begun anew after a restart of the follower")
	OlderSnapshot              = newEvent(full, "snapshots overtaken by a newer one while they were written")
	LogReset                   = newEvent(full, "logs dropped for a snapshot")
	TailDropped                = newEvent(full, "logs of another history dropped for a snapshot")
	SuffixKept                 = newEvent(full, "snapshots that left the log behind them alone")
	LogCompacted               = newEvent(full, "logs cut short")
	RoundShared                = newEvent(full, "rounds that reads shared")
	RequestsGathered           = newEvent(full, "requests that a busy leader has let gather")
	RoundsOverlapped           = newEvent(full, "rounds for reads begun while earlier reads waited for theirs")
	QuestionConfirmed          = newEvent(full, "reads of a follower that needed no round")
	ReadFailed                 = newEvent(full, "reads failed by a loss of leadership")
	FollowerRead               = newEvent(full, "reads answered by a follower")
	LeaseRead                  = newEvent(full, "reads under a lease")
	LeaseRefused               = newEvent(full, "reads refused a lease")
	StaleRead                  = newEvent(full, "stale reads")
	ChangeBegun                = newEvent(full, "changes of the members begun")
	ChangeRefused              = newEvent(full, "changes of the members refused")
	NotCaughtUp                = newEvent(full, "promotions refused because of a log too short")
	JointEntered               = newEvent(full, "joint configurations entered")
	JointCrash                 = newEvent(full, "leaders crashed in a joint configuration")
	JointLeft                  = newEvent(full, "joint configurations left")
	JointLeftByAnother         = newEvent(full, "joint configurations left by another leader")
	LearnerPromoted            = newEvent(full, "learners promoted")
	LeaderRemovedItself        = newEvent(full, "leaders that took the vote from themselves")
	DiskReplaced               = newEvent(full, "servers without their disk removed and added again")
	StoreAnnounced             = newEvent(full, "servers told of another disk by the one that has it")
	TransferEnded              = newEvent(full, "transfers that ended the leadership")
	TransferAborted            = newEvent(full, "transfers aborted")
	TargetLagging              = newEvent(full, "transfers to a server that lagged behind")
	TookOver                   = newEvent(full, "elections begun because the leader wanted it")
	TimeoutNowLate             = newEvent(full, "calls to take over that came too late")
	Terminated                 = newEvent(full, "servers told to end")
	VoteRefusedAfterRestart    = newEvent(full, "votes refused by a server that had just restarted")
	SessionExpired             = newEvent(full, "sessions expired")
	SessionEvicted             = newEvent(full, "sessions evicted")
	SessionClosed              = newEvent(full, "sessions closed")
	NoRoomForSession           = newEvent(full, "sessions and keys refused for want of room")
	ExpiredWhileRetried        = newEvent(full, "clients that still tried when their session had ended")
	EndedMeetsLateCopy         = newEvent(full, "late copies that found their session ended")
	RenewedSession             = newEvent(full, "writes sent once more under a new session")
	KeyReplayed                = newEvent(full, "writes replayed by their Idempotency-Key")
	KeyedBatchReplayed         = newEvent(full, "operations replayed by the key of their batch")
	KeyTaken                   = newEvent(full, "Idempotency-Keys used for another write")
	KeyExpired                 = newEvent(full, "Idempotency-Keys expired")
	ExecutedAfterExpiry        = newEvent(full, "writes carried out anew when the promise of a chosen id or a key had ended")
	BatchSent                  = newEvent(full, "batches applied")
	BatchSplit                 = newEvent(full, "repetitions that travelled otherwise than the first copy, alone or in another batch")
	ConditionFailed            = newEvent(full, "conditions that failed")
	ConditionRepeated          = newEvent(full, "conditional writes repeated and told of their first success")
	ClockJumped                = newEvent(full, "clocks that jumped")
	StampBehind                = newEvent(full, "commands stamped behind the log's time")

	RefusedBeforeUpgrade      = newEvent(coordination, "writes refused before the upgrade")
	TxnRefusedLate            = newEvent(coordination, "transactions refused for a later operation than the first")
	TxnRepeated               = newEvent(coordination, "transactions repeated and told of their first success")
	TxnRefusalRepeated        = newEvent(coordination, "transactions repeated and told of their first refusal")
	ItemExpired               = newEvent(coordination, "keys expired")
	ExpiredUnderAnotherLeader = newEvent(coordination, "keys expired after a change of the leader")
	WriteFenced               = newEvent(coordination, "writes refused because their lock was lost")
	WatchWoken                = newEvent(coordination, "watches woken")
	WokenWhileComparing       = newEvent(coordination, "watches woken between reading and waiting")
	WokenBySnapshot           = newEvent(coordination, "snapshots installed under a watch")
	WatchUnchanged            = newEvent(coordination, "watches answered without a change")
	NoChangeRefused           = newEvent(coordination, "watches whose server could not confirm that nothing had changed")

	RunFull                = newEvent(limits, "runs in which a leader had no room for a write")
	RunRecovered           = newEvent(limits, "runs in which a leader took such writes again before the faults ended")
	RefusedForMemory       = newEvent(limits, "writes refused because the memory was full")
	RefusedForDisk         = newEvent(limits, "writes refused because the disk was nearly full")
	RefusedForFollowers    = newEvent(limits, "of those, for the disks of followers")
	RetryWithoutEntry      = newEvent(limits, "retries answered without an entry")
	RoomRegained           = newEvent(limits, "times that a leader took writes again after a refusal")
	MemoryFreed            = newEvent(limits, "times that deletes or expiry had made that room")
	RepeatedWhenFull       = newEvent(limits, "repetitions that a leader without room has taken")
	EarlierAttemptsAwaited = newEvent(limits, "reads through the log before a refusal")
	RenewedWhenFull        = newEvent(limits, "lifetimes renewed in a full memory")
	ExpiredWithoutWrite    = newEvent(limits, "ticks that made sessions expire")
)

// eventTexts and eventProfiles describe the events, by Event.
var (
	eventTexts    []string
	eventProfiles []int
)

func newEvent(smallest int, text string) Event {
	if len(eventTexts) == len(Coverage{}) {
		panic("sim: Coverage is too short for another event")
	}
	eventTexts = append(eventTexts, text)
	eventProfiles = append(eventProfiles, smallest)
	return Event(len(eventTexts) - 1)
}

func (e Event) String() string { return eventTexts[e] }

// Coverage counts events. It must be at least as long as the list of events.
type Coverage [160]int64

// Add adds the counts of another run.
func (c *Coverage) Add(other *Coverage) {
	for i := range c {
		c[i] += other[i]
	}
}

// Missing returns the events that runs of a profile can meet and did not. Of Coordination and Limits
// it demands only their own events, because their few usual clients seldom meet the rare ones of Full.
func (c *Coverage) Missing(p Profile) []Event {
	var missing []Event
	profile := slices.Index(Profiles(), p)
	for e, smallest := range eventProfiles {
		if c[e] == 0 && (smallest == profile || smallest < profile && !p.Coordination) {
			missing = append(missing, Event(e))
		}
	}
	return missing
}

// String returns a table of all events that happened.
func (c *Coverage) String() string {
	var b strings.Builder
	for e, n := range c {
		if n > 0 {
			fmt.Fprintf(&b, "%10d  %s\n", n, Event(e))
		}
	}
	return b.String()
}

func (s *simulation) count(e Event) { s.coverage[e]++ }

// countStep counts what happened in a step.
func (s *simulation) countStep(n *node, before *raft.Status) {
	r := &s.record
	switch ev := r.Event.(type) {
	case raft.Message:
		s.countMessage(n, before, ev.Body)
	case raft.ElectionTimeout:
		switch {
		case n.status == *before && !changes(r.Effects.Timers):
			s.count(StaleTimer)
		case n.realDisk != nil:
			s.count(WipedElection)
		case before.State == raft.Candidate:
			s.count(SplitVote)
		}
	case raft.Read:
		if n.status.Round > before.Round && n.unanswered > len(ev.Requests) {
			s.count(RoundsOverlapped)
		}
	case raft.QuorumCheckTimeout:
		if before.State == raft.Leader && n.status.State != raft.Leader {
			s.count(QuorumCheckFailed)
		}
	}
	if n.status.State == raft.Leader && before.State != raft.Leader {
		s.count(ElectionWon)
	}
	if first := r.Effects.Save.FirstIndex; first != 0 && first <= before.LastIndex {
		s.count(ConflictTruncated)
	}
	for _, a := range r.Effects.Submitted {
		if a.Err != nil {
			s.count(SubmitRefused)
		}
	}
	withEntries := 0
	for i := range r.Effects.Send {
		if args, ok := r.Effects.Send[i].Body.(raft.AppendEntriesArgs); ok && len(args.Entries) > 0 &&
			r.Effects.Send[i].To == r.Effects.Send[0].To {
			withEntries++
		}
	}
	if withEntries > 1 {
		s.count(WindowUsed)
	}
	if n.status.CommitIndex > before.CommitIndex && n.status.State == raft.Leader {
		s.noteCommit(n)
	}
	s.countSnapshots(n, before)
	s.countTransfers(n, before)
	if len(r.Effects.Answers) > 1 && r.Effects.Answers[1].Err == nil {
		s.count(RoundShared)
	}
}

func changes(timers raft.Timers) bool {
	for _, t := range timers {
		if t.Action != raft.LeaveTimer {
			return true
		}
	}
	return false
}

func (s *simulation) countMessage(n *node, before *raft.Status, body raft.Body) {
	switch m := body.(type) {
	case raft.AppendEntriesArgs:
		if m.Term < before.Term {
			s.count(OldLeaderRefused)
		}
	case raft.AppendEntriesReply:
		if before.State == raft.Leader && m.AskedTerm < before.Term {
			s.count(StaleReply)
		}
	case raft.RequestVoteReply:
		if before.State == raft.Candidate && m.AskedTerm < before.Term && m.VoteGranted {
			s.count(LateVote)
		}
	case raft.PreVoteReply:
		if !m.VoteGranted {
			s.count(PreVoteRefused)
		}
	}
}
