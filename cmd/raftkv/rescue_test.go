package main

import (
	"io"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/kvservice/store"
	"raftkv/raft"
	"raftkv/raft/server"
)

// lastCommand is a state machine whose snapshot is its last command.
type lastCommand struct{ command []byte }

func (l *lastCommand) Apply(command []byte) bool {
	l.command = command
	return true
}

func (l *lastCommand) Snapshot(w io.Writer) error {
	_, err := w.Write(l.command)
	return err
}

func (l *lastCommand) Restore(r io.Reader) (err error) {
	l.command, err = io.ReadAll(r)
	return err
}

// directoryOfAMachine returns the data directory of a stopped Machine that has applied the commands.
func directoryOfAMachine(t *testing.T, commands []string, withSnapshot bool) string {
	t.Helper()
	const addr = "127.0.0.1:0"
	config := server.NodeConfig{
		Identity: server.NewIdentity("seats", 1, []server.Member{{ID: 1, Addr: addr}}),
		Dir:      t.TempDir(), Addr: addr, ElectionTimeout: 50 * time.Millisecond,
	}
	m, err := server.OpenMachine(config, new(lastCommand), 1000)
	require.NoError(t, err)
	defer func() { require.NoError(t, m.Stop()) }()
	require.Eventually(t, func() bool { return m.Status().State == raft.Leader }, time.Minute, time.Millisecond)
	for _, command := range commands {
		_, err := m.Apply(t.Context(), []byte(command))
		require.NoError(t, err)
	}
	if withSnapshot {
		require.NoError(t, m.SaveSnapshot(t.Context()))
	}
	return config.Dir
}

func TestSystemSaveRefusesTheDirectoryOfAMachine(t *testing.T) {
	t.Parallel()
	const noStore = "holds no store that this raftkv can read; if a Machine wrote it"
	tick := string((&store.Command{Kind: store.KindTick}).Encode())
	settings := string((&store.Command{Kind: store.KindSettings, Settings: store.DefaultSettings()}).Encode())
	for name, c := range map[string]struct {
		commands     []string
		withSnapshot bool
		want         string
	}{
		"no command":                       {nil, false, "has no readable command"},
		"text":                             {[]string{"reserve"}, false, noStore},
		"binary commands":                  {[]string{"\x00\x07", "\x01\x07"}, false, noStore},
		"a first byte like release 0.1's":  {[]string{"\x02\x07"}, false, noStore},
		"one command that the store knows": {[]string{"\x00\x07", tick}, false, noStore},
		"a snapshot of text":               {[]string{"reserve"}, true, noStore},
		"a binary snapshot":                {[]string{"\x00\x07"}, true, noStore},
		"a store with a newer command":     {[]string{settings, "\xff"}, false, store.ErrNewerVersion.Error()},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			backup := filepath.Join(t.TempDir(), "backup")
			_, err := saveDirectory(t.Context(), io.Discard, directoryOfAMachine(t, c.commands, c.withSnapshot), backup)
			require.ErrorContains(t, err, c.want)
			require.NoFileExists(t, backup)
		})
	}
}
