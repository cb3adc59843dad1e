package storage

import "slices"

// Clone returns an independent copy, with the contents that a restarted server would find.
//
// Deprecated: to restart a server, call Load on the same MapStorage.
func (m *MapStorage) Clone() *MapStorage {
	m.mu.Lock()
	defer m.mu.Unlock()
	c := &MapStorage{state: m.state, snapshots: slices.Clone(m.snapshots)}
	c.state.Entries = slices.Clone(m.state.Entries)
	return c
}
