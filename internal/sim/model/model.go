// Package model is a reference implementation of the store's keys, written as plainly as possible: a
// map. It imports none of the store's code, so it cannot share a bug with the store.
//
// A [Model] executes each [Operation] of a log, and returns the [Result] that the store must give. It
// remembers every [Item] that a key has ever held.
package model

import (
	"cmp"
	"math/big"
	"slices"
	"strings"
)

// Kind says what an operation does.
type Kind string

// The kinds of operations. Only a Txn has Operations, and a Check can occur only inside a Txn.
const (
	Get    Kind = "get"
	Put    Kind = "put"
	Append Kind = "append"
	CAS    Kind = "cas"
	Delete Kind = "delete"
	Add    Kind = "add"
	Renew  Kind = "renew"
	Check  Kind = "check"
	Txn    Kind = "txn"
)

// Operation is a read or a write, with the fields of docs/http.md.
type Operation struct {
	Kind         Kind
	Key          string
	Value        string
	CompareValue string
	ExpectAbsent bool
	IfVersion    *uint64
	TTLMillis    uint64
	Amount       int64
	Min          *int64
	Operations   []Operation
}

// Result is the answer to an operation. A refusal has only Status and Failed.
type Result struct {
	Status   string // as in docs/http.md
	KeyFound bool
	Value    string // before the operation
	Version  uint64 // after the operation
	Swapped  bool
	Failed   int // for a refused transaction: the position of the operation that failed, counted from 1
}

const ok = "OK"

// Item is a key and what it holds. An absent key has version 0.
type Item struct {
	Key, Value string
	Version    uint64
}

// change records that a key got a new item at a log index.
type change struct {
	index uint64
	item  Item
}

// Model is the state of the keys after a prefix of the log.
type Model struct {
	// MaxValueBytes is the maximum size of a value.
	MaxValueBytes uint64

	items     map[string]Item
	deadlines map[string]uint64 // the log time after which each key with a TTL expires
	writes    uint64            // counts the writes; a key's version is the count at its last write
	now       uint64            // the log time: the highest timestamp in the entries so far
	index     uint64            // the index of the current entry

	names []string // all keys that were ever written, sorted
	past  map[string][]change
}

// New returns the model of an empty log.
func New() *Model {
	return &Model{items: map[string]Item{}, deadlines: map[string]uint64{}, past: map[string][]change{}}
}

// expiriesPerEntry is the maximum number of keys that expire before one command.
const expiriesPerEntry = 256

// Begin starts the log entry at an index. stamp is the timestamp that the leader has put into the
// entry. Begin deletes and returns the keys that expire before the entry's command is executed.
func (m *Model) Begin(index, stamp uint64) (expired []string) {
	m.index, m.now = index, max(m.now, stamp)
	for key, deadline := range m.deadlines {
		if deadline < m.now {
			expired = append(expired, key)
		}
	}
	slices.SortFunc(expired, func(a, b string) int {
		return cmp.Or(cmp.Compare(m.deadlines[a], m.deadlines[b]), cmp.Compare(a, b))
	})
	expired = expired[:min(len(expired), expiriesPerEntry)]
	for _, key := range expired {
		m.Execute(Operation{Kind: Delete, Key: key})
	}
	return expired
}

// Execute executes an operation of the current entry.
func (m *Model) Execute(o Operation) Result {
	operations := o.Operations
	if o.Kind != Txn {
		operations = []Operation{o}
	}
	// First evaluate all operations, because nothing must be written if any of them fails.
	next := make([]Item, len(operations))
	for i, each := range operations {
		var status string
		if next[i], status = m.evaluate(each); status == ok {
			continue
		}
		if o.Kind == Txn {
			return Result{Status: status, Failed: i + 1}
		}
		return Result{Status: status}
	}
	old, changed := m.items[o.Key], false
	for i, each := range operations {
		changed = m.write(each, next[i]) || changed
	}
	result := Result{Status: ok}
	if changed {
		m.writes++
		result.Version = m.writes
	}
	if o.Kind != Txn {
		result.KeyFound, result.Value = old.Version != 0, old.Value
		result.Version, result.Swapped = next[0].Version, o.Kind == CAS && changed
	}
	return result
}

// evaluate returns the item that an operation would leave in its key, and the operation's status. It
// changes nothing.
func (m *Model) evaluate(o Operation) (item Item, status string) {
	old, found := m.items[o.Key]
	if o.IfVersion != nil && *o.IfVersion != old.Version {
		return old, "ConditionFailed"
	}
	item = Item{Key: o.Key, Value: o.Value, Version: m.writes + 1}
	switch o.Kind {
	case Put:
	case Append:
		item.Value = old.Value + o.Value
	case CAS:
		if o.ExpectAbsent && found || !o.ExpectAbsent && (!found || old.Value != o.CompareValue) {
			return old, ok
		}
	case Add:
		if item.Value, status = add(old, o); status != ok {
			return old, status
		}
	case Delete:
		return Item{}, ok
	case Get, Renew, Check, Txn:
		return old, ok
	}
	if uint64(len(item.Value)) > m.MaxValueBytes {
		return old, "TooLarge"
	}
	return item, ok
}

// add returns the new value of an Add, or the status with which the Add is refused.
func add(old Item, o Operation) (value, status string) {
	sum := new(big.Int)
	if old.Version != 0 {
		if _, isNumber := sum.SetString(old.Value, 10); !isNumber || !sum.IsInt64() {
			return "", "BadRequest"
		}
	}
	switch sum.Add(sum, big.NewInt(o.Amount)); {
	case !sum.IsInt64():
		return "", "TooLarge"
	case o.Min != nil && sum.Int64() < *o.Min:
		return "", "ConditionFailed"
	}
	return sum.String(), ok
}

// write stores the item in the operation's key, and updates the key's deadline. It reports whether
// the item has changed.
func (m *Model) write(o Operation, item Item) (changed bool) {
	switch {
	case o.TTLMillis > 0:
		m.deadlines[o.Key] = m.now + o.TTLMillis
	case o.Kind == Put, o.Kind == Delete:
		delete(m.deadlines, o.Key)
	}
	if item == m.items[o.Key] {
		return false
	}
	if m.items[o.Key] = item; item.Version == 0 {
		delete(m.items, o.Key)
	}
	if i, known := slices.BinarySearch(m.names, o.Key); !known {
		m.names = slices.Insert(m.names, i, o.Key)
	}
	m.past[o.Key] = append(m.past[o.Key], change{m.index, item})
	return true
}

// HasDeadline reports whether a key will expire.
func (m *Model) HasDeadline(key string) bool { return m.deadlines[key] != 0 }

// At returns what a key held after the entry at an index: the zero Item if it was absent.
func (m *Model) At(index uint64, key string) Item {
	for _, c := range slices.Backward(m.past[key]) {
		if c.index <= index {
			return c.item
		}
	}
	return Item{}
}

// ScanAt returns the items whose keys have a prefix, as they were after the entry at an index. The
// items are sorted by key.
func (m *Model) ScanAt(index uint64, prefix string) (items []Item) {
	for _, key := range m.names {
		if item := m.At(index, key); item.Version != 0 && strings.HasPrefix(key, prefix) {
			items = append(items, item)
		}
	}
	return items
}
