//go:build unix && !linux

package storage

import "syscall"

// isStillThere is a fast path that only Linux needs. false makes checkName fall back to stat.
func isStillThere(string, *syscall.Stat_t) bool { return false }
