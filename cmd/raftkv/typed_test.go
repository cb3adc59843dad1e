package main

import (
	"encoding/json"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/api"
)

// The ids come from a file that Windows has saved.
func TestSessionCloseReadsIDsAsTyped(t *testing.T) {
	t.Parallel()
	s := newShell(t, startNode(t).HTTPAddr())
	s.expect(step{args: "put k v", stdout: "OK\n"}, step{args: "put k v --idempotency-key job", stdout: "OK\n"})
	id := string(s.section().ClientID)
	s.expect(
		step{args: "session close \uFEFF" + id + "\r", stdout: "OK\n"},
		step{args: "session close --keys job\r -w json", stdout: `{"Outcome":"applied"}` + "\n"},
		step{args: "session close chosen\r", stdout: "OK\n", stderr: `"chosen\r" count as part of the id`},
	)
	var left api.SessionsResponse
	require.NoError(t, json.Unmarshal([]byte(s.run("session", "list", "-w", "json").stdout), &left))
	require.Zero(t, left.Keys.Sessions)
	for _, session := range left.Sessions { // a registration whose answer came too late leaves one
		require.NotEqualValues(t, id, session.ClientID)
	}
}

func TestArgumentsAsScriptsGiveThem(t *testing.T) {
	t.Parallel()
	address := startNode(t).HTTPAddr()
	s := newShell(t, address)
	for name, want := range map[string]step{
		"wrapped base64":     {args: "put k aGVs\r\nbG8=\r --base64", stdout: "OK\n"},
		"URL with a query":   {args: "get k --endpoints http://" + address + "?x=1", code: api.ExitRefused, stderr: "invalid endpoint"},
		"no session file":    {args: "session show --session ", code: api.ExitRefused, stderr: "is empty"},
		"no name for backup": {args: "snapshot save ", code: api.ExitRefused, stderr: "is empty"},
	} {
		t.Run(name, func(t *testing.T) { (&shell{t: t, dir: s.dir, endpoints: s.endpoints, env: s.env}).expect(want) })
	}
	s.expect(step{args: "get k", stdout: "hello\n"})
	require.Contains(t, s.run("snapshot", "save", "-").stderr, "not to standard output")
}

func TestUnreadableCAIsNamed(t *testing.T) {
	s := newShell(t)
	require.Zero(t, s.run("cert", "ca", "--certs", s.dir).code)
	require.NoError(t, os.WriteFile(s.path("ca.key"), nil, 0o600))
	require.Contains(t, s.run("cert", "client", "--certs", s.dir).stderr, "ca.key in "+s.dir)
}
