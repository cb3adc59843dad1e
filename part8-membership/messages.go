package raft

// A Message is a message from one server to another. It can get lost, arrive twice,
// arrive in another order, or arrive several elections later. Every handler must be
// right in all these cases.
type Message struct {
	From, To ServerID
	Body     Body
}

// Body is one of the message structs below.
type Body interface {
	// SenderTerm returns the term of the sender when it sent the message.
	SenderTerm() Term
}

// Term returns the term of the sender when it sent the message.
func (m Message) Term() Term { return m.Body.SenderTerm() }

// PreVoteArgs asks whether the sender could win an election in term Term+1 (thesis 9.6).
type PreVoteArgs struct {
	Term        Term // the sender's current term, which a pre-vote does not raise
	CandidateID ServerID
	Attempt     uint64 // counts the sender's pre-votes, because many can have the same term

	// The end of the sender's log, as in RequestVoteArgs.
	LastLogIndex Index
	LastLogTerm  Term
}

// PreVoteReply answers PreVoteArgs. A yes promises nothing.
type PreVoteReply struct {
	Term        Term // the replier's term
	VoteGranted bool

	// What the reply answers.
	AskedTerm Term
	Attempt   uint64
}

// RequestVoteArgs asks for a vote (Figure 2).
type RequestVoteArgs struct {
	Term        Term // the candidate's term
	CandidateID ServerID

	// The end of the candidate's log, for the comparison of §5.4.1.
	LastLogIndex Index
	LastLogTerm  Term

	Transfer bool // the leader has asked for this election; see TimeoutNowArgs
}

// RequestVoteReply answers RequestVoteArgs (Figure 2).
type RequestVoteReply struct {
	Term        Term // of the sender, so that an old candidate steps down
	VoteGranted bool

	// AskedTerm is the term of the request. A reply can arrive after its election is
	// over, so a candidate counts it only if AskedTerm is its current term (divergence
	// D-1).
	AskedTerm Term
}

// AppendEntriesArgs replicates entries. Without entries it is a heartbeat (Figure 2).
type AppendEntriesArgs struct {
	Term     Term // the leader's term
	LeaderID ServerID

	// The entry right before Entries. At the log's beginning both are 0.
	PrevLogIndex Index
	PrevLogTerm  Term

	// Entries have the indexes PrevLogIndex+1, PrevLogIndex+2, and so on. They
	// share memory with the sender's log and never change.
	Entries []LogEntry

	LeaderCommit Index // the leader's commitIndex

	Round Round // the leader's latest round, see read.go
}

// AppendEntriesReply answers AppendEntriesArgs (Figure 2).
type AppendEntriesReply struct {
	Term    Term // the replier's term, so that a deposed leader steps down
	Success bool // the log has PrevLogIndex with PrevLogTerm

	// What the reply answers. In the paper a reply belongs to a call. Here it can
	// be late or doubled, even across two leaderships of one server (divergence
	// D-1). A leader ignores a reply if AskedTerm is not its current term.
	AskedTerm    Term
	PrevLogIndex Index
	MatchIndex   Index // up to here both logs are equal; 0 if !Success

	// If !Success, where the logs may agree (end of §5.3, divergence D-2).
	// ConflictTerm is the replier's term at PrevLogIndex. ConflictIndex is the
	// first index of that term in its log. If its log ends before PrevLogIndex,
	// ConflictTerm is 0 and ConflictIndex is one past its end.
	ConflictIndex Index
	ConflictTerm  Term

	Round Round // of the request
}

// InstallSnapshotArgs brings a follower the leader's snapshot, because the entries that
// the follower needs are no longer in the leader's log (Figure 13). The whole snapshot is
// one message, so the fields "offset" and "done" of Figure 13 are not needed.
type InstallSnapshotArgs struct {
	Term     Term // the leader's term
	LeaderID ServerID

	// The last entry that the snapshot replaces.
	LastIncludedIndex Index
	LastIncludedTerm  Term

	Configuration Configuration // of the snapshot

	Data []byte // shares memory with the sender's snapshot and never changes

	Round Round // as in AppendEntriesArgs
}

// InstallSnapshotReply answers InstallSnapshotArgs (Figure 13).
type InstallSnapshotReply struct {
	Term Term // the replier's term, so that a deposed leader steps down

	// What the reply answers, as in AppendEntriesReply (divergence D-1).
	AskedTerm  Term
	MatchIndex Index // LastIncludedIndex; 0 if the request was refused

	Round Round // of the request
}

// TimeoutNowArgs asks a follower to start an election at once (thesis 3.10). It is for
// leadership transfer, which is the extra step of the lab. This part never sends it.
type TimeoutNowArgs struct {
	Term     Term // the leader's term
	LeaderID ServerID
}

func (a RequestVoteArgs) SenderTerm() Term    { return a.Term }
func (r RequestVoteReply) SenderTerm() Term   { return r.Term }
func (a AppendEntriesArgs) SenderTerm() Term  { return a.Term }
func (r AppendEntriesReply) SenderTerm() Term { return r.Term }

func (a InstallSnapshotArgs) SenderTerm() Term  { return a.Term }
func (r InstallSnapshotReply) SenderTerm() Term { return r.Term }

func (a PreVoteArgs) SenderTerm() Term  { return a.Term }
func (r PreVoteReply) SenderTerm() Term { return r.Term }

func (a TimeoutNowArgs) SenderTerm() Term { return a.Term }
