package loop

import "raftkv/raft"

// If a server loses its disk, it is removed and added again with another store. A
// server that was away in the meantime still knows the old store. So each server
// announces since when it is a member, and the others accept a store that was added after
// their configuration. They write the new store down only when their own log has that
// entry, because a server of another cluster with the same id can announce the same.
//
// Why this is safe: suppose that log entry 20 added server 2 again while server 3 was down.
// Server 3 accepts the new store, and may still use a configuration C in which the old
// server 2 votes. But server 3 never counts a vote or an acknowledgement of the new server 2
// towards a majority of C. Let t be the term of the leader that wrote entry 20. Before that, the
// leader had committed both an entry of term t and the configuration without server 2 (planChange
// in package raft). The new server announces 20 only after it has saved these entries, so its
// term is at least t.
//
//   - The new server acknowledges entries only to leaders of term t or later. Their logs have
//     the configuration without server 2 (Figure 3, Leader Completeness), so they do not use C.
//   - The new server votes only for candidates whose logs are at least as up-to-date as its
//     own. These logs also have the configuration without server 2 (§5.4.3), so the candidates
//     do not use C either.
//
// So the argument does not need server 3 to refuse the old store before it has entry 20. The old
// server 2 has forgotten nothing, and Raft is safe with a removed server that still runs. When
// entry 20 arrives, server 3 closes its connections to server 2. It writes down the store that
// has announced 20, or else the next store that it sees under that id.

// memberSince returns what a server announces: the index of the configuration that
// added it, or 0. c must be on its disk. If the server announced more, it could
// crash and come back without the term that makes its new store safe. addedAfter is
// the server's own (raft.Config).
func memberSince(c raft.Configuration, self raft.ServerID, addedAfter raft.Index) raft.Index {
	since := c.Address(self).Since
	if since <= addedAfter {
		return 0 // it is about the server that this one replaces
	}
	return since
}

// MemberSince returns what this server announces to the others. It changes only in Saved.
func (l *Loop) MemberSince() raft.Index { return l.since }

// updateSince must run only when everything in the module is on the disk.
func (l *Loop) updateSince() {
	l.since = memberSince(l.configuration, l.last.ID, l.config.AddedAfter)
}

// StoreSince returns since when another server has the store that it shows. The
// storage decides with it whether to accept the store (RememberStore). newer says
// that the other server was added after c; then accept its store, but do not
// write it down. If check is false, the server is not in c and can have any
// store, because its votes do not count.
func StoreSince(c raft.Configuration, other raft.ServerID, announced raft.Index) (since raft.Index, newer, check bool) {
	if !c.Has(other) {
		return 0, false, false
	}
	known := c.Address(other).Since
	return max(announced, known), announced > known, true
}
