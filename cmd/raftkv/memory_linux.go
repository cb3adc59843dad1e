package main

import "syscall"

// processMemoryLimit returns what ulimit -d allows.
func processMemoryLimit() (uint64, error) {
	var limit syscall.Rlimit
	err := syscall.Getrlimit(syscall.RLIMIT_DATA, &limit)
	return limit.Cur, err
}
