package store

// You can skip this file. It only saves time: the results, the hash of the state and the snapshots do not
// depend on when a fingerprint is computed.
//
// A write is hashed late if it has a RequestID and comes in a batch whose operations average less than
// blockBytes. The texts of such a batch share one string, and the session table keeps the write's part of that
// string in place of its fingerprint (see once/content.go). All other writes are hashed when they are applied.

// maxHeldBytes limits the batches that the session table keeps in memory that way. When the limit is reached,
// the writes that are still unacknowledged are hashed. Store.Memory does not count these batches, and a clone
// keeps those that it began with.
const maxHeldBytes = 2 << 20

// limitHeldBatches makes room for a batch of this many bytes.
func (st *Store) limitHeldBatches(bytes int) {
	if st.scratch.heldBytes += bytes; st.scratch.heldBytes > maxHeldBytes {
		st.sessions.ReleaseContents()
		st.scratch.heldBytes = bytes
	}
}

// addFingerprints completes the identities in the results of the last batch.
func (st *Store) addFingerprints(results []Applied) {
	for i := range min(len(results), len(st.scratch.operations)) { // a batch in an older format has none there
		if o := &st.scratch.operations[i]; o.content != "" {
			results[i].Identity.Fingerprint = o.fingerprint()
		}
	}
}
