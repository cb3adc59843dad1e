package demo

import (
	"fmt"
	"strings"

	"raftkv/cmd/raftkv/page"
)

// namedKeys is the maximum number of expired keys that the page lists by name.
const namedKeys = 3

// expiry lists the keys that the store has deleted because their TTL had expired.
type expiry struct {
	Count int
	Names []string // of the first few
}

func newExpiry(keys []string) expiry {
	e := expiry{Count: len(keys)}
	for _, key := range keys[:min(len(keys), namedKeys)] {
		e.Names = append(e.Names, brief(key))
	}
	return e
}

// noteExpiry collects the keys that have expired at an entry. Every server applies the same entries and
// reports the same expiries, so only the first report counts.
func (r *recorder) noteExpiry(e expiry, index int) {
	if e.Count > 0 && index > r.toldUpTo {
		r.expired, r.toldUpTo = expiry{r.expired.Count + e.Count, append(r.expired.Names, e.Names...)}, index
	}
}

// tellExpiries records a frame with a sentence about the collected keys, if there are any.
func (r *recorder) tellExpiries() {
	if r.expired.Count > 0 {
		since := r.world.Now - float64(2*frameEvery.Milliseconds())
		r.frame(&page.Line{Text: r.expired.text(r.toldUpTo), Turn: "expiry", Since: since})
		r.expired = expiry{}
	}
}

func (e expiry) text(index int) string {
	named, last := e.Names[:len(e.Names)-1], e.Names[len(e.Names)-1]
	if e.Count == 1 {
		return fmt.Sprintf("The key %s has expired. Each server deletes it when it applies entry %d, which carries the leader’s time.", last, index)
	}
	if e.Count > namedKeys {
		named, last = e.Names[:namedKeys], fmt.Sprint(e.Count-namedKeys, " more")
	}
	return fmt.Sprintf("The keys %s and %s have expired. A server that has applied entry %d has deleted them.", strings.Join(named, ", "), last, index)
}
