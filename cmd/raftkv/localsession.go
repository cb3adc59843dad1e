package main

import (
	"os"

	"github.com/spf13/cobra"
)

// localSessionFile is the session file in the working directory. Release 0.1 kept every session there.
const localSessionFile = ".raftkv-session"

// useLocalSessionFile chooses localSessionFile if it exists in the working directory and --session is not
// given. But if only the user's default session file has a pending write, that file stays in use.
func (f *clientFlags) useLocalSessionFile(cmd *cobra.Command) {
	info, err := os.Lstat(localSessionFile)
	// The file must belong to this user. In a shared directory, another user could otherwise plant a write
	// that `session resume` would send.
	if cmd.Flags().Changed("session") || err != nil || !info.Mode().IsRegular() || !ownedByUser(info) {
		return
	}
	if !hasPending(f.session) || hasPending(localSessionFile) {
		f.session = localSessionFile
	}
}

func hasPending(path string) bool {
	s, err := readSections(path)
	return err == nil && len(s.pending()) > 0
}
