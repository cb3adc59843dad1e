//go:build !linux

package ulimit

import "math"

// inherited returns no limits, because children are limited only on Linux.
func inherited() limits {
	return limits{math.MaxUint64, math.MaxUint64, math.MaxUint64}
}
