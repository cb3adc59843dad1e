// Package ulimit tells whether a child process runs under a limit from the user's shell that is lower than ours.
// If the child runs out of time or memory there, that says nothing about its code, so it must not cost a student points.
package ulimit

import (
	"errors"
	"fmt"
	"time"
)

// reserved is more than the address space that a Go program maps without using it.
const reserved = 2 << 30

// limits are in seconds and bytes. Where there is no limit, the value is very large.
type limits struct{ cpu, data, addresses uint64 }

// Time returns an error that names the inherited limit if a child gets less processor time than cpu.
func Time(cpu time.Duration) error { return inherited().time(cpu) }

// Memory returns an error that names the inherited limit if a child gets fewer bytes than memory.
func Memory(memory uint64) error { return inherited().memory(memory) }

func (l limits) time(cpu time.Duration) error {
	if float64(l.cpu) < cpu.Seconds() {
		return tooLow("-t", l.cpu)
	}
	return nil
}

func (l limits) memory(memory uint64) error {
	switch {
	case l.data < memory:
		return tooLow("-d", l.data>>10)
	case l.addresses < memory+reserved:
		return tooLow("-v", l.addresses>>10)
	}
	return nil
}

// ErrTooLow is wrapped by the errors of [Time] and [Memory].
var ErrTooLow = errors.New("lower than the usual limit for such a run; raise it")

func tooLow(option string, value uint64) error {
	return fmt.Errorf("the shell's limit `ulimit %s %d` is %w", option, value, ErrTooLow)
}
