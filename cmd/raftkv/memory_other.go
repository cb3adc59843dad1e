//go:build !linux

package main

// processMemoryLimit knows no limit: only Linux counts all of a process's memory for ulimit -d.
func processMemoryLimit() (uint64, error) { return 0, nil }
