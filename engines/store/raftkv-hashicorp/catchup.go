package main

import (
	"errors"

	hraft "github.com/hashicorp/raft"
)

// trailingEntries is the minimum number of entries that stay in the log after a snapshot.
var trailingEntries uint64 = 1024

// keepLog configures hashicorp/raft to keep at least this many bytes of the log after the next snapshots.
// The caller passes the size of a snapshot. If the link to a follower is faster than the writes, the log
// grows by less than that size while the follower receives the snapshot, so the follower can then continue
// from the log. With a fixed number of entries, the follower could finish each snapshot only to need the
// next snapshot.
func (n *node) keepLog(bytes int) error {
	var entries uint64
	for index := n.raft.LastIndex(); index > 0 && bytes > 0; index-- {
		var entry hraft.Log
		if err := n.bolt.GetLog(index, &entry); errors.Is(err, hraft.ErrLogNotFound) {
			break
		} else if err != nil {
			return err
		}
		entries, bytes = entries+1, bytes-len(entry.Data)
	}
	config := n.raft.ReloadableConfig()
	config.TrailingLogs = max(trailingEntries, entries)
	return n.raft.ReloadConfig(config)
}

// byteCount is a writer that only counts.
type byteCount int

func (c *byteCount) Write(b []byte) (int, error) {
	*c += byteCount(len(b))
	return len(b), nil
}
