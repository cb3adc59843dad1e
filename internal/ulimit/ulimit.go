// Package ulimit tells whether a child process has died of a limit that it inherited from the user's shell.
// Such a death says nothing about the child's code, so it must not cost a student points. Start at [Reached].
package ulimit

import (
	"fmt"
	"regexp"
	"time"
)

// OutOfMemory matches what programs in Go and Python print if they get no more memory. The
// last one comes from Go's garbage collector.
var OutOfMemory = regexp.MustCompile(`out of memory|cannot allocate memory|MemoryError|SIGSEGV: segmentation violation\nPC=`)

var (
	outOfTime    = regexp.MustCompile(`signal: (killed|CPU time limit exceeded)`)
	outOfThreads = regexp.MustCompile(`runtime: failed to create new OS thread`)
)

const (
	// reserved is more than the address space that a Go program maps without using it.
	reserved = 2 << 30

	// manyThreads is more than a check needs. The system always limits threads, but by default far above that.
	manyThreads = 4096
)

// limits are in seconds, bytes and threads. Where there is no limit, the value is very large.
type limits struct{ cpu, data, addresses, threads uint64 }

// Reached returns an error that names the inherited limit which a child has reached, or nil if there is none.
// The system does not say which limit has ended a process, so Reached reads report: what the child has
// printed, and how it has ended. cpu and memory are the limits that the caller has asked for. An inherited
// limit counts only if it is lower.
func Reached(report string, cpu time.Duration, memory uint64) error {
	return inherited().reached(report, cpu, memory)
}

func (l limits) reached(report string, cpu time.Duration, memory uint64) error {
	var setting string
	switch {
	case outOfTime.MatchString(report) && float64(l.cpu) < cpu.Seconds():
		setting = fmt.Sprint("-t ", l.cpu)
	case OutOfMemory.MatchString(report) && l.data < memory:
		setting = fmt.Sprint("-d ", l.data>>10)
	case OutOfMemory.MatchString(report) && l.addresses < memory+reserved:
		setting = fmt.Sprint("-v ", l.addresses>>10)
	case outOfThreads.MatchString(report) && l.threads < manyThreads:
		setting = fmt.Sprint("-u ", l.threads)
	default:
		return nil
	}
	return fmt.Errorf("it has reached the limit `ulimit %s`, which it inherited from the shell; raise that limit", setting)
}
