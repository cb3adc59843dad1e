package server

import (
	"io/fs"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/raft"
)

// Like some shared folders, /proc cannot sync a directory. Unlike them, it cannot create one either, so
// the error shows how far Open has come.
func TestSystemOpenRefusesAFileSystemThatCannotSyncDirectories(t *testing.T) {
	config := NodeConfig{
		Identity:   NewIdentity("test", 1, []Member{{ID: 1, Addr: "127.0.0.1:1"}}),
		Dir:        "/proc/self/missing/data",
		Addr:       "127.0.0.1:0",
		CommitChan: make(chan raft.CommitEntry),
	}
	_, err := Open(config)
	require.ErrorContains(t, err, "/proc/self/missing/data cannot sync directories")

	config.UnsafeNoDirSync = true
	_, err = Open(config)
	require.ErrorAs(t, err, new(*fs.PathError))
}
