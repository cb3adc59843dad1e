package kvservice

// Config.MemoryBytes limits the size of the state. The limits for everything else that a server holds
// in memory are derived from it here. Each function takes that state limit, where 0 means no limit.

// fullStateLimit is the state limit of a server with 1 GiB of memory. From this size on, the limits in
// limits.go apply unchanged. Below it they are scaled down.
const fullStateLimit = 1 << 30 / 5

// scaledLimit scales the value full, which is a limit from limits.go, down in proportion to the state
// limit, but not below a sixteenth of its full value.
func scaledLimit(full int, stateLimit uint64) int {
	if stateLimit == 0 || stateLimit >= fullStateLimit {
		return full
	}
	return max(full/16, int((uint64(full)*stateLimit+fullStateLimit/2)/fullStateLimit))
}

// oldStatesLimit returns how many bytes the point-in-time views of scans, downloads and hashes can hold
// in addition to the current state. See oldstates.go.
func oldStatesLimit(stateLimit uint64) uint64 { return stateLimit / 2 }

// logLimit returns how many bytes of commands the log can hold in memory; 0 for no limit.
func logLimit(stateLimit uint64) uint64 {
	if stateLimit == 0 {
		return 0
	}
	return max(stateLimit/4*3, 8<<20)
}

// snapshotBytesFor returns the default of Config.SnapshotBytes, the log size that triggers a snapshot.
// It is at most a quarter of logLimit, which leaves the rest for the commands that arrive while the
// snapshot is written.
func snapshotBytesFor(stateLimit uint64) int {
	const usual = 16 << 20
	if stateLimit == 0 {
		return usual
	}
	return int(min(usual, logLimit(stateLimit)/4))
}
