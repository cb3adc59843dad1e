//go:build long

package parts

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	raft1 "raftkv/part1-election"
	raft2 "raftkv/part2-commands"
	raft3 "raftkv/part3-persistence"
	raft6 "raftkv/part6-snapshots"
	raft7 "raftkv/part7-reads"
	raft8 "raftkv/part8-membership"
)

// The warning goes to the process's standard error, so the test runs itself as a child process.
func TestServerZeroGetsAWarning(t *testing.T) {
	const parts = 6 // parts 4 and 5 use part 3's server
	for name, c := range map[string]struct{ id, peer, warnings int }{
		"itself":  {0, 1, parts},
		"peer":    {1, 0, parts},
		"neither": {1, 2, 0},
	} {
		t.Run(name, func(t *testing.T) {
			if os.Getenv("CREATE_SERVERS") != "" {
				createServers(t, c.id, c.peer)
				return
			}
			cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run", t.Name())
			cmd.Env = append(os.Environ(), "CREATE_SERVERS=1")
			out, err := cmd.CombinedOutput()
			require.NoError(t, err, "%s", out)
			require.Equal(t, c.warnings, strings.Count(string(out), "number your servers from 1"), "%s", out)
		})
	}
}

// createServers calls each part's NewServer.
func createServers(t *testing.T, id, peer int) {
	raft1.NewServer(raft1.ServerID(id), nil, map[raft1.ServerID]string{raft1.ServerID(peer): ""})
	raft2.NewServer(raft2.ServerID(id), nil, map[raft2.ServerID]string{raft2.ServerID(peer): ""}, nil)
	_, err := raft3.NewServer(raft3.ServerID(id), nil, map[raft3.ServerID]string{raft3.ServerID(peer): ""}, raft3.NewMapStorage(), nil)
	require.NoError(t, err)
	_, err = raft6.NewServer(raft6.ServerID(id), nil, map[raft6.ServerID]string{raft6.ServerID(peer): ""}, raft6.NewMapStorage(), nil)
	require.NoError(t, err)
	_, err = raft7.NewServer(raft7.ServerID(id), nil, map[raft7.ServerID]string{raft7.ServerID(peer): ""}, raft7.NewMapStorage(), nil)
	require.NoError(t, err)
	_, err = raft8.NewServer(raft8.ServerID(id), nil, map[raft8.ServerID]string{raft8.ServerID(peer): ""}, []raft8.ServerID{1}, raft8.NewMapStorage(), nil)
	require.NoError(t, err)
}
