// Package lincheck checks a history of clients of a key/value store for
// linearizability (§8): one order of the operations explains all answers, and each
// operation takes effect once, between its call and its answer.
//
// There are two main types. An [Operation] is one call and its answer. A [Violation]
// names the operations that do not fit.
//
// Package porcupine searches for the order. This package adds the model of the store
// and three rules:
//
//   - A write with an unknown outcome can take effect at any time after its call.
//   - A refused write did not happen. If a read saw its value, that is a violation.
//   - If the search reaches its limit, Check returns an error.
package lincheck

import (
	"cmp"
	"errors"
	"fmt"
	"hash/maphash"
	"math"
	"slices"
	"strings"

	"github.com/anishathalye/porcupine"

	"raftkv/rafttest/internal/register"
)

// Kind says what an operation does.
type Kind uint8

// The operations of the store.
const (
	Get Kind = iota
	Put
	Append
	CAS
	Delete
)

func (k Kind) String() string {
	switch k {
	case Get:
		return "get"
	case Put:
		return "put"
	case Append:
		return "append"
	case CAS:
		return "cas"
	case Delete:
		return "delete"
	}
	return fmt.Sprintf("Kind(%d)", uint8(k))
}

// Outcome is what the client knows about an operation when the history ends.
type Outcome uint8

const (
	// Unknown is also the outcome of a call without an answer.
	Unknown Outcome = iota
	Applied
	NotApplied
)

func (o Outcome) String() string {
	switch o {
	case Unknown:
		return "unknown"
	case Applied:
		return "applied"
	case NotApplied:
		return "not applied"
	}
	return fmt.Sprintf("Outcome(%d)", uint8(o))
}

// Operation is one call of a client and its answer.
type Operation struct {
	Client int
	Kind   Kind
	Key    string
	Value  string // the new value of Put, Append and CAS
	Expect string // the value that CAS expects

	// IfVersion is a condition: the key must have this version. Version 0 means that
	// the key must be absent, and nil means no condition. ExpectAbsent replaces Expect
	// in a CAS that wants the key to be absent.
	IfVersion    *uint64
	ExpectAbsent bool

	// Call and Return order the calls and answers of all clients, in any unit. All
	// must be different. If the Outcome is Unknown, Return is ignored.
	Call, Return int64

	Outcome  Outcome
	Answered bool // the client knows the result of an Applied operation; see below

	KeyFound bool
	Before   string // the value before the operation; the result of a Get
	Swapped  bool   // CAS only
	Version  uint64 // of the key after the operation; 0 if the key is absent or the version unknown

	// Refused means that the condition did not hold, so the operation changed nothing.
	// Such an operation is Applied and Answered, because the client learned something.
	Refused bool
}

func (o Operation) String() string {
	return fmt.Sprintf("client %d: %s", o.Client, o.Text())
}

// Text returns the operation without its client.
func (o Operation) Text() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s %s", o.Kind, o.Key)
	switch o.Kind {
	case Put, Append:
		fmt.Fprintf(&b, " %q", o.Value)
	case CAS:
		if o.ExpectAbsent {
			fmt.Fprintf(&b, " absent to %q", o.Value)
		} else {
			fmt.Fprintf(&b, " %q to %q", o.Expect, o.Value)
		}
	}
	if o.IfVersion != nil {
		fmt.Fprintf(&b, " if version %d", *o.IfVersion)
	}
	switch {
	case o.Outcome != Applied:
		fmt.Fprintf(&b, " = %s, called at %d", o.Outcome, o.Call)
		return b.String()
	case o.Refused:
		b.WriteString(" = condition failed")
	case !o.Answered:
		b.WriteString(" = applied, result unknown")
	case !o.KeyFound:
		b.WriteString(" = absent")
	default:
		fmt.Fprintf(&b, " = %q", o.Before)
	}
	if o.Kind == CAS && o.Answered {
		fmt.Fprintf(&b, " swapped=%t", o.Swapped)
	}
	if o.Version > 0 {
		fmt.Fprintf(&b, " version=%d", o.Version)
	}
	fmt.Fprintf(&b, ", from %d to %d", o.Call, o.Return)
	return b.String()
}

// ErrUndecided means that the search reached its limit without a result. Check a
// smaller history, or raise the limit.
var ErrUndecided = errors.New("lincheck: no result, the search reached its limit")

// A Violation reports operations on one key that no order can explain.
type Violation struct {
	Key     string
	Total   int         // the number of operations on the key
	Ordered int         // how many of them the longest order has
	Next    []Operation // one of these must follow in that order, but none can
}

func (v *Violation) Error() string {
	var b strings.Builder
	fmt.Fprintf(&b, "not linearizable: key %s: %d of %d operations can be ordered, none of these can follow:", v.Key, v.Ordered, v.Total)
	for _, op := range v.Next {
		fmt.Fprintf(&b, "\n\t%s", op)
	}
	return b.String()
}

// Check returns nil if the history is linearizable, and a *Violation if it is not. If
// the search for a key takes more than limit steps, Check returns ErrUndecided. The
// limit counts steps, not time, so the result is the same on every machine. It also bounds
// the memory: however long the values are, a step keeps at most a few hundred bytes, plus
// one bit for each operation on the key.
//
// Check looks at each key alone, because linearizability is local.
func Check(history []Operation, limit int) error {
	byKey := make(map[string][]Operation)
	for _, op := range history {
		switch {
		case op.Outcome == NotApplied:
			continue // it did not happen
		case op.Outcome == Unknown && op.Kind == Get:
			continue // it changed nothing and told the client nothing
		}
		byKey[op.Key] = append(byKey[op.Key], op)
	}
	keys := make([]string, 0, len(byKey))
	for key := range byKey {
		keys = append(keys, key)
	}
	slices.Sort(keys)
	for _, key := range keys {
		if err := checkKey(key, byKey[key], limit); err != nil {
			return err
		}
	}
	return nil
}

func checkKey(key string, history []Operation, limit int) error {
	operations := make([]porcupine.Operation, len(history))
	for i := range history {
		operations[i] = porcupine.Operation{
			ClientId: history[i].Client,
			Input:    &history[i],
			Call:     history[i].Call,
			Return:   history[i].Return,
			// explain finds the operation in a partial order by this index.
			Metadata: i,
		}
		if history[i].Outcome == Unknown {
			operations[i].Return = math.MaxInt64 // it can still take effect
		}
	}
	steps := 0
	model := keyModel(func() bool {
		steps++
		return steps <= limit
	})
	if porcupine.CheckOperations(model, operations) {
		return nil
	}
	if steps > limit {
		return fmt.Errorf("%w: key %s, %d operations, %d steps", ErrUndecided, key, len(history), limit)
	}
	return explain(key, history, operations)
}

// explain runs the search again and keeps the orders that it tries.
func explain(key string, history []Operation, operations []porcupine.Operation) error {
	v := &Violation{Key: key, Total: len(history)}
	_, info := porcupine.CheckOperationsVerbose(keyModel(func() bool { return true }), operations, 0)
	ordered := make([]bool, len(history))
	for _, partial := range info.PartialLinearizationsOperations()[0] {
		if len(partial) <= v.Ordered {
			continue
		}
		v.Ordered = len(partial)
		clear(ordered)
		for _, op := range partial {
			ordered[op.Metadata.(int)] = true
		}
	}
	// An operation can be next if it was called before any of the others returned.
	first := int64(math.MaxInt64)
	for i, op := range operations {
		if !ordered[i] {
			first = min(first, op.Return)
		}
	}
	for i, op := range operations {
		if !ordered[i] && op.Call <= first {
			v.Next = append(v.Next, history[i])
		}
	}
	slices.SortFunc(v.Next, func(a, b Operation) int { return cmp.Compare(a.Call, b.Call) })
	return v
}

// value is the value of a key. The zero value is an absent key, not an empty text.
// The version of a key that is there can be 0, which means unknown.
type value struct {
	register.Value
	version uint64
}

func (v value) equal(other value) bool {
	return v.version == other.version && v.Equal(other.Value)
}

func (v value) hash(seed maphash.Seed) uint64 {
	return maphash.Comparable(seed, [2]uint64{uint64(v.Checksum()), v.version})
}

// keyModel returns the model of one key. It calls step before each step. When step
// returns false, the search ends.
func keyModel(step func() bool) porcupine.Model {
	seed := maphash.MakeSeed()
	return porcupine.Model{
		Init: func() any { return value{} },
		Step: func(state, input, _ any) (bool, any) {
			before, op := state.(value), input.(*Operation)
			if !step() || !possible(before, op) {
				return false, state
			}
			after := next(before, op)
			if after == before {
				return true, state
			}
			return true, after
		},
		Equal: func(a, b any) bool { return a.(value).equal(b.(value)) },
		Hash:  func(state any) uint64 { return state.(value).hash(seed) },
	}
}

// possible reports whether op can have had its answer with this value before it, and
// whether its condition allows it.
func possible(before value, op *Operation) bool {
	switch {
	case op.Outcome != Applied:
		return true
	case op.Refused:
		return !holds(before, op) || before.Found() && before.version == 0
	case !holds(before, op):
		return false
	case !op.Answered:
		return true
	}
	return before.Explains(op.KeyFound, op.Before) &&
		(op.Kind != CAS || op.Swapped == swaps(before, op)) && versionFits(before, op)
}

// versionFits compares the versions that are known. A write gets a higher version
// than all before it. Other operations see the present version.
func versionFits(before value, op *Operation) bool {
	switch {
	case op.Version == 0 || before.version == 0:
		return true
	case op.Kind == Get || op.Kind == CAS && !op.Swapped:
		return op.Version == before.version
	}
	return op.Version > before.version
}

// holds reports whether the version is the one that op wants. An unknown version can
// be any.
func holds(before value, op *Operation) bool {
	switch {
	case op.IfVersion == nil:
		return true
	case *op.IfVersion == 0:
		return !before.Found()
	}
	return before.Found() && (before.version == 0 || before.version == *op.IfVersion)
}

func swaps(before value, op *Operation) bool {
	if op.ExpectAbsent {
		return !before.Found()
	}
	return before.Holds(op.Expect)
}

func next(before value, op *Operation) value {
	if op.Refused || op.Outcome != Applied && !holds(before, op) {
		return before
	}
	switch op.Kind {
	case Put:
		return value{register.Of(op.Value), op.Version}
	case Append:
		return value{before.Append(op.Value), op.Version}
	case CAS:
		if swaps(before, op) {
			return value{register.Of(op.Value), op.Version}
		}
	case Delete:
		return value{}
	}
	return before
}
