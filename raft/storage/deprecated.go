package storage

import "slices"

// Clone returns an independent copy, as a restart finds it.
//
// Deprecated: to restart a server, call Load on the same MapStorage.
func (m *MapStorage) Clone() *MapStorage {
	m.mu.Lock()
	defer m.mu.Unlock()
	c := &MapStorage{state: m.state, snapshots: slices.Clone(m.snapshots)}
	c.state.Entries = slices.Clone(m.state.Entries)
	return c
}
