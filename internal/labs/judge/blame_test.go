package judge

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"raftkv/internal/parttest"
	"raftkv/rafttest"
)

// A lab's last check runs dozens of scripts in a row. What one of them has noted about its server must not change
// the failure of the next.
func TestNotesDoNotOutliveTheirPartOfACheck(t *testing.T) {
	wrong := when("something happens").got("this").want("that")
	run := newT(t.Context(), nil, "part6", 1, 0).play(all(
		func(t *T) {
			t.noteMistake("an earlier rule", wrong)
			t.refused = true
		},
		func(t *T) { t.wantSafe(false, "a safety rule", wrong) },
	))
	assert.Equal(t, "a safety rule", run.property)
	assert.True(t, run.harm)
}

func TestATipExplainsOnlyItsOwnKindOfFailure(t *testing.T) {
	panics := func() { panic(rafttest.Failure("has panicked")) }
	harms := func() { panic(parttest.NewHarm("a safety rule", "does this", "that")) }
	tip := func(explain func(*T, string, func()), part func()) string {
		return newT(t.Context(), nil, "part2", 1, 0).play(func(t *T) { explain(t, "the cause", part) }).account.Tip
	}
	assert.Equal(t, "the cause", tip((*T).explain, panics))
	assert.Equal(t, "the cause", tip((*T).explainHarm, harms))
	assert.Empty(t, tip((*T).explain, harms))
	assert.Empty(t, tip((*T).explainHarm, panics))
}
