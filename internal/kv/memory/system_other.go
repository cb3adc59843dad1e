//go:build !linux

package memory

// processLimits returns no limits, because only on Linux does ulimit count all memory of a process.
func processLimits() []Limit { return nil }
