package loop

// An older copy of a data directory has the right store ID, but it has forgotten entries and votes. One
// rule exposes it: a log never loses a committed entry that it has saved. So a server tells the others how
// far it has such entries, and they remember that (see the witness in package raft/server).
//
// The commit index alone would not do, because it can run ahead of the disk:
//
//   - A follower can learn of an entry and of its commit from one message, and crash before it saves the entry.
//   - A leader can commit an entry that only its followers have saved so far.
//   - A follower can learn of a commit from the leader of a new term, and crash before it saves that term.
//     A deposed leader can then still overwrite the entry.

// updateKept must run only when everything in the module is on the disk, as it is when a round begins.
func (l *Loop) updateKept() { l.kept = l.last.CommitIndex }
