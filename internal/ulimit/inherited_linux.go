package ulimit

import (
	"math"
	"syscall"
)

func inherited() limits {
	get := func(resource int) syscall.Rlimit {
		limit := syscall.Rlimit{Cur: math.MaxUint64, Max: math.MaxUint64}
		_ = syscall.Getrlimit(resource, &limit) // it fails only for an unknown resource
		return limit
	}
	// A child gets its own limits for time and data, which can be as high as the hard limits.
	return limits{get(syscall.RLIMIT_CPU).Max, get(syscall.RLIMIT_DATA).Max, get(syscall.RLIMIT_AS).Cur}
}
