//go:build unix && !linux

package storage

import "syscall"

// isStillThere is a shortcut that only Linux needs.
func isStillThere(string, *syscall.Stat_t) bool { return false }
