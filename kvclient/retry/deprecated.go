package retry

import "raftkv/api"

// NoteEnd records the outcome that the caller of a write was given. [Numbers.CanClose] needs to know
// whether any outcome was unknown.
//
// Deprecated: after an unknown outcome call [Numbers.Abandon], which also keeps the write from being
// applied after a later one.
func (n *Numbers) NoteEnd(outcome api.Outcome) {
	n.unknown = n.unknown || outcome == api.OutcomeUnknown
}
