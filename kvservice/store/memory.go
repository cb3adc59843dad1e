package store

import "raftkv/once"

// Memory estimates how many bytes the parts of the state take. The numbers are computed from the
// contents and not measured, so they are the same on all servers.
type Memory struct {
	Keys      uint64 // the keys and their values
	Lifetimes uint64 // the TTLs; each TTL stores two more copies of its key
	Sessions  uint64 // the session table, without the values in its cached results
	Results   uint64 // the values in the cached results; Settings.ResultBytes limits them
}

// Memory returns the estimated size of each part of the state.
func (st *Store) Memory() Memory {
	const perKey, perDeadline, perSession, perRecord = 8, 24, 256, 128
	m := Memory{
		Keys:      st.data.bytes + perKey*uint64(st.Keys()),
		Lifetimes: 2*st.deadlines.keyBytes + perDeadline*uint64(st.Deadlines()),
		Results:   st.sessions.ResultBytes(),
	}
	for k := range once.Kinds {
		used := st.sessions.Usage(k)
		m.Sessions += perSession*uint64(used.Sessions) + perRecord*uint64(used.Places)
	}
	return m
}

// Bytes returns about how much memory the state takes: the sum of [Store.Memory].
func (st *Store) Bytes() uint64 {
	m := st.Memory()
	return m.Keys + m.Lifetimes + m.Sessions + m.Results
}

// AddsLifetime reports whether c has a renewal that can give a TTL to a key that has none. That takes
// memory, although [Command.Grows] is false for a renewal.
func (st *Store) AddsLifetime(c *Command) bool {
	for i := range c.Operations {
		if st.AddsLifetime(&c.Operations[i]) {
			return true
		}
	}
	if c.Kind != KindRenew {
		return false
	}
	if *c.IfVersion > st.data.writes {
		return true // an entry that is not applied yet can give the key this version, without a TTL
	}
	held, _ := st.data.get(c.Key)
	_, expires := st.deadlines.byKey.Get(c.Key)
	return held.version == *c.IfVersion && !expires
}
