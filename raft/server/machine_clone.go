package server

import (
	"fmt"
	"io"

	"raftkv/raft"
)

// snapshotter is what a Machine needs of a clone.
type snapshotter interface {
	Snapshot(io.Writer) error
}

// MachineOption is an optional argument of [OpenMachine]. [WithClone] returns one.
type MachineOption struct {
	bind func(state snapshotter) (func() snapshotter, error)
}

// cloner returns the function that clones this state.
func (o MachineOption) cloner(state snapshotter) (func() snapshotter, error) {
	if o.bind == nil {
		return nil, fmt.Errorf("%w: an option of OpenMachine is empty; use WithClone with a function", raft.ErrConfig)
	}
	return o.bind(state)
}

// WithClone makes a Machine write its snapshots in the background. Commands and reads then wait only for clone,
// and the Machine calls the copy's Snapshot on another goroutine. The copy must share nothing that a later Apply
// or Restore changes.
//
// S must be the type of the state that OpenMachine gets, as in WithClone((*accounts).clone). That rules out the
// clone method of an embedded state, whose copy would lack the rest of the state.
func WithClone[S interface{ Snapshot(io.Writer) error }](clone func(S) S) MachineOption {
	if clone == nil {
		return MachineOption{}
	}
	return MachineOption{func(state snapshotter) (func() snapshotter, error) {
		original, ok := state.(S)
		if !ok {
			return nil, fmt.Errorf("%w: the state is a %T, but WithClone has a %T; give it a function that copies the whole state",
				raft.ErrConfig, state, clone)
		}
		return func() snapshotter { return clone(original) }, nil
	}}
}
