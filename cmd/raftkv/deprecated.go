package main

// This file keeps the flags and commands that scripts written for the release 88035eb need. The help does
// not show them.

import (
	"fmt"
	"os"
	"slices"

	"github.com/spf13/cobra"
)

// localSessionFile is the session file of 88035eb, in the working directory.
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

func hiddenBool(cmd *cobra.Command, to *bool, name, usage string) {
	cmd.Flags().BoolVar(to, name, false, usage)
	cmd.Flags().Lookup(name).Hidden = true
}

// addKeepPending adds the flag that makes a write fail if an earlier write is pending, in place of
// abandoning the earlier write.
func (f *clientFlags) addKeepPending(cmd *cobra.Command) {
	hiddenBool(cmd, &f.keepPending, "keep-pending", "if an earlier write is pending, send nothing and exit with code 5")
}

// refuseWhilePending is the failure of --keep-pending.
func refuseWhilePending(s *section) error {
	return unknown("nothing was sent: the outcome of the earlier %s is unknown; run `raftkv session resume` to "+
		"find out, or `raftkv session drop` to abandon it", describe(*s.Pending))
}

// addExitZero adds the flag that makes scan end with exit code 0 even if there are more keys than it has
// printed.
func addExitZero(cmd *cobra.Command, to *bool) {
	hiddenBool(cmd, to, "exit-zero", "exit with code 0 if there are more keys")
}

// sessionDropCommand is `raftkv session drop`.
//
// Deprecated: any new write abandons the pending write. Once the new write is applied, the cluster also
// refuses late copies of the abandoned write.
func sessionDropCommand() *cobra.Command {
	var f clientFlags
	cmd := &cobra.Command{
		Use:    "drop [CLUSTER]",
		Hidden: true,
		Short:  "Abandon the pending write: its outcome remains unknown",
		Long: `Drop forgets the pending write without contacting a server. A copy of the write that is still in
flight may yet take effect, but not once a later write from this session file has been applied.`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := f.needSessionFile(cmd); err != nil {
				return err
			}
			file, err := openSessionFile(cmd.Context(), f.session, f.timeout)
			if err != nil {
				return err
			}
			defer file.close()
			s, err := file.sections.choose(args, f.session)
			if err != nil {
				return err
			}
			dropped := *s.Pending
			s.Pending = nil
			if err := file.save(); err != nil {
				return refused("cannot write the session file: %v", err)
			}
			_, err = fmt.Fprintf(cmd.OutOrStdout(), "dropped %s, request %d of %s; whether it was applied stays unknown\n",
				describe(dropped), s.LastRequestID, s.ClientID)
			return err
		},
	}
	cmd.Flags().DurationVar(&f.timeout, "timeout", defaultTimeout, "how long to wait for another raftkv that is using the session file")
	f.addSession(cmd)
	return changing(cmd)
}

// choose returns the section with the pending write that session drop must drop. args can name its
// cluster.
func (s sections) choose(args []string, path string) (*section, error) {
	pending := s.pending()
	switch {
	case len(args) == 1 && slices.Contains(pending, args[0]):
		return s[args[0]], nil
	case len(args) == 1:
		return nil, refused("no write is pending for cluster %q in %s; see `raftkv session show`", args[0], path)
	case len(pending) == 0:
		return nil, refused("no write is pending in %s; there is nothing to drop", path)
	case len(pending) > 1:
		return nil, refused("writes are pending for %d clusters; choose one: `raftkv session drop %s`", len(pending), shellWord(pending[0]))
	}
	return s[pending[0]], nil
}

func addDeprecatedSessionCommands(session *cobra.Command) { session.AddCommand(sessionDropCommand()) }
