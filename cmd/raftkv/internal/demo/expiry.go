package demo

import (
	"fmt"
	"strings"

	"raftkv/cmd/raftkv/page"
	"raftkv/raft"
)

// namedKeys is the maximum number of expired keys that the page lists by name.
const namedKeys = 3

// expiry is a committed entry at which the store has deleted keys because their TTL had expired.
type expiry struct {
	index raft.Index
	keys  []string
}

// tellExpiries announces expired keys on the demo's web page: it records a frame (a picture of the
// cluster) with a sentence about them. Every server applies the same entries and reports the same
// expiries, so tellExpiries skips the log indexes that it has already announced.
func (r *recorder) tellExpiries() {
	var keys []string
	for i := range r.disks {
		for _, e := range r.disks[i].expiries {
			if e.index > r.toldUpTo {
				keys, r.toldUpTo = append(keys, e.keys...), e.index
			}
		}
		r.disks[i].expiries = nil
	}
	if len(keys) > 0 {
		r.world.Now += 0.001 // the page identifies a sentence by its time, so the time must be unique
		since := r.world.Now - float64(2*frameEvery.Milliseconds())
		r.frame(&page.Line{Text: expiryText(keys, r.toldUpTo), Turn: "expiry", Since: since})
	}
}

func expiryText(keys []string, index raft.Index) string {
	if len(keys) == 1 {
		return fmt.Sprintf("The key %s has expired. Each server deletes it when it applies entry %d, which carries the leader’s time.", keys[0], index)
	}
	named, last := keys[:len(keys)-1], keys[len(keys)-1]
	if len(keys) > namedKeys {
		named, last = keys[:namedKeys], fmt.Sprint(len(keys)-namedKeys, " more")
	}
	return fmt.Sprintf("The keys %s and %s have expired. A server that has applied entry %d has deleted them.", strings.Join(named, ", "), last, index)
}
