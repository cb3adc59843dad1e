package retry

import "raftkv/api"

// NoteEnd notes how a write has ended for its caller, for [Numbers.CanClose].
//
// Deprecated: after an unknown outcome call [Numbers.Abandon], which also keeps the write from being
// applied after a later one.
func (n *Numbers) NoteEnd(outcome api.Outcome) {
	n.unknown = n.unknown || outcome == api.OutcomeUnknown
}
