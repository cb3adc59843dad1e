package store

import (
	"strings"

	"github.com/tidwall/btree"
)

// A key with a lifetime has a deadline in log time. The store removes the key when it applies
// the first command with a later stamp. So all servers remove it at the same entry, and a read
// needs no clock. If no client writes, the leader moves the time on with KindTick.

// keyExpiriesPerEntry limits the work of one entry if many keys expire at once. The number
// decides what the state is, so a change needs a new format.
const keyExpiriesPerEntry = 256

// maxTTLMillis keeps deadlines far from an overflow. The API allows much less.
const maxTTLMillis = 1 << 48

type deadline struct {
	at  LogTime
	key string
}

// before is the order in which keys expire. It must be the same on all servers, also for two
// keys with one deadline.
func (d deadline) before(e deadline) bool {
	if d.at != e.at {
		return d.at < e.at
	}
	return d.key < e.key
}

// deadlines stand beside the items, so a key without one costs nothing more. Invariant: both
// trees have the same deadlines, and each key in them exists.
type deadlines struct {
	byKey    *btree.Map[string, LogTime]
	byTime   *btree.BTreeG[deadline]
	keyBytes uint64 // the length of all keys
}

func newDeadlines() deadlines {
	return deadlines{
		byKey:  new(btree.Map[string, LogTime]),
		byTime: btree.NewBTreeGOptions(deadline.before, btree.Options{NoLocks: true}),
	}
}

func (d *deadlines) clone() deadlines {
	return deadlines{d.byKey.IsoCopy(), d.byTime.IsoCopy(), d.keyBytes}
}

func (d *deadlines) set(key string, at LogTime) {
	d.clear(key)
	key = strings.Clone(key) // it shares memory with its command
	d.byKey.Set(key, at)
	d.byTime.Set(deadline{at, key})
	d.keyBytes += uint64(len(key))
}

func (d *deadlines) clear(key string) {
	if at, ok := d.byKey.Delete(key); ok {
		d.byTime.Delete(deadline{at, key})
		d.keyBytes -= uint64(len(key))
	}
}

// expireKeys removes the keys whose deadline has passed, the earliest first, and counts them.
// If there are many, the next entries continue.
func (st *Store) expireKeys() (expired int) {
	for ; expired < keyExpiriesPerEntry; expired++ {
		// Not at the deadline itself: stamps are rounded down, so that could be too early.
		first, ok := st.deadlines.byTime.Min()
		if !ok || first.at >= st.Now() {
			break
		}
		p := st.data.items.find(first.key)
		st.carryOut(&p, change{remove: true, forever: true}, st.data.writes+1)
	}
	return expired
}

// Deadlines returns the number of keys that will expire.
func (st *Store) Deadlines() int { return st.deadlines.byKey.Len() }

// UntilExpiry returns how much log time must pass before a command makes a key expire. It is 0
// if a key is overdue. ok is false if no key has a deadline.
func (st *Store) UntilExpiry() (left LogTime, ok bool) {
	first, ok := st.deadlines.byTime.Min()
	if !ok || first.at < st.Now() {
		return 0, ok
	}
	return first.at + 1 - st.Now(), true
}
