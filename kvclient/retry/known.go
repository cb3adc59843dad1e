package retry

import "raftkv/api"

// Known says what is known about a write after several attempts with the same identity. The
// zero value is a write that was never sent.
type Known struct {
	applied bool // an answer had the write's result
	unknown bool // an attempt may have been applied, or still can be
	refused bool // see Recorded
}

// Add adds the outcome of one more attempt. An attempt without a valid answer is
// [api.OutcomeUnknown], because the request can still be in a queue. An attempt that never left
// this machine is [api.OutcomeNotApplied].
func (k *Known) Add(attempt api.Outcome) {
	switch attempt {
	case api.OutcomeApplied:
		k.applied = true
	case api.OutcomeNotApplied:
		// It says nothing about earlier attempts.
	default:
		k.unknown = true
	}
}

// Recorded notes that the store has executed the write under its identity and has refused it, for
// example because its condition has failed. The store records such a refusal like a result. So no
// earlier attempt was applied, and no later one will be.
func (k *Known) Recorded() { k.refused = true }

// Outcome returns the outcome of the write. It is [api.OutcomeNotApplied] only if this is true
// for every attempt, because a refusal says nothing about earlier attempts. An answer with the
// result settles everything: the server has stored it under this identity, so no other attempt
// will be applied.
func (k *Known) Outcome() api.Outcome {
	switch {
	case k.applied:
		return api.OutcomeApplied
	case k.unknown && !k.refused:
		return api.OutcomeUnknown
	}
	return api.OutcomeNotApplied
}

// Operation returns what is known about one write of a batch from the attempts at the whole
// batch. The caller must add the write's own answer.
func (k *Known) Operation() Known { return Known{unknown: k.unknown} }
