package judge

import "fmt"

// Points do not show whether a mistake does harm, so Result.Safety does. A mistake does harm if it can lose a
// write, repeat a write, or give a client a wrong answer. A missing answer is no harm, and neither is a
// cluster that stops or is slow. Each condition of a check says which kind of mistake it finds, by the
// function of this file that it calls.

// Want ends the run if ok is false, for a mistake that does no harm. property says which rule is broken.
// The other arguments say what happened.
func (t *T) Want(ok bool, property, format string, args ...any) {
	t.wantBoth(true, ok, property, format, args...)
}

// wantSafe is [T.Want] for a mistake that does harm.
func (t *T) wantSafe(safe bool, property, format string, args ...any) {
	t.wantBoth(safe, true, property, format, args...)
}

// wantBoth is [T.Want] for a rule that says both what a server must not do, and what it must do. A server
// that only fails to act loses the points, but has done no harm.
func (t *T) wantBoth(safe, acts bool, property, format string, args ...any) {
	if !safe || !acts {
		t.fail(property, fmt.Sprintf(format, args...), !safe)
	}
}
