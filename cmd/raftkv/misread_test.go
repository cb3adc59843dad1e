package main

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/cmd/raftkv/internal/records"
	"raftkv/internal/kv/ports"
	"raftkv/kvclient"
)

func TestCommandLineThatWouldBeMisreadIsRefused(t *testing.T) {
	t.Parallel()
	node := startNode(t).HTTPAddr()
	s := newShell(t, node)
	const twice = "give the flag only once"
	s.expect(
		step{args: "put user:42 v", stdout: "OK\n"},
		step{args: "delete --prefix a/ --prefix user", code: 1, stderr: twice},
		step{args: "put user:42 w --if-version 0 --if-version 1", code: 1, stderr: twice},
		step{args: "add n -1 --min 0 --min -5", code: 1, stderr: twice},
		step{args: "-v delete user:42", code: 1, stderr: "-v"},
		step{args: "export -out x.json", stdout: records.Incomplete + "\n", code: 1, stderr: "use --out or -o"},
		step{args: "export user -out=x.json", stdout: records.Incomplete + "\n", code: 1, stderr: "use --out or -o"},
		step{args: "export --out=~/x.json", stdout: records.Incomplete + "\n", code: 1, stderr: "no shell has expanded the ~"},
		step{args: "export --endpoints " + node + ", " + node, stdout: records.Incomplete + "\n", code: 1, stderr: "put no space after a comma"},
		step{args: "put user:42 --endpoints " + node + ", node2:8080", code: 1, stderr: "put no space after a comma"},
		step{args: "put user:42 --endpoints " + node + ", node2", code: 1, stderr: "put no space after a comma"},
		step{args: "get --endpoints=" + node + ", user:42", code: 1, stderr: "remove the comma"},
		step{args: "bench --calls 1 --value-bytes 1048577", code: 1, stderr: "the limit for a value is 1048576"},
		step{args: "bench --calls 1 --batch 1025", code: 1, stderr: "the limit is 1024"},
		step{args: "bench --calls 1 --shared-client --clients 100001", code: 1, stderr: "the limit is 100000"},
		step{args: "snapshot save backup --data=", code: 1, stderr: "--data is empty"},
		step{args: "import -", stdin: `{"header":{"revision":2,"kvs":[{"key":"aw==","value":"dg=="}]}}`, code: 1, stderr: `inside "header"`},

		// These mean what they say.
		step{args: "get --endpoints " + node + ", --timeout 1m user:42", stdout: "v\n"},
		step{args: "put leader " + node + " --endpoints " + node + ",", stdout: "OK\n"},
		step{args: "put ~/key v --if-version 0 --if-version 00 --timeout 1ms --timeout 1m", stdout: "OK\n"},
		step{args: "scan --prefix ~/ --prefix ~/", stdout: "~/key\tv\n"},
		step{args: "export --prefix -out"},
	)
}

func TestEmptyExportReplacesOnlyAnExportOfItsOwnPrefix(t *testing.T) {
	t.Parallel()
	s := newShell(t, startNode(t).HTTPAddr())
	file := s.path("keys.json")
	const own, other = `{"Key":"a/1","Value":"v"}` + "\n", `{"Key":"b/1","Value":"v"}` + "\n"
	for earlier, want := range map[string]string{own: "", other: other, own + other: own + other} {
		require.NoError(t, os.WriteFile(file, []byte(earlier), 0o600))
		got := s.run("export", "a/", "--out", file)
		require.Equal(t, want == "", got.code == api.ExitOK, got.stderr)
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		require.Equal(t, want, string(text))
	}
}

func TestLineBreakInANameForgesNoLine(t *testing.T) {
	t.Parallel()
	node := startNode(t).HTTPAddr()
	client := kvclient.New([]string{node})
	defer client.Close()
	_, err := client.Send(t.Context(), kvclient.Identity{ClientID: "a\nFORGED", RequestID: 1}, kvclient.Write{Op: kvclient.OpPut, Key: "k"})
	require.NoError(t, err)
	require.Contains(t, newShell(t, node).run("session", "list").stdout, "\n"+`"a\nFORGED"`)
}

func TestMistypedAddressOfALearnerCanBeCorrected(t *testing.T) {
	t.Parallel()
	s := newShell(t, startNode(t).HTTPAddr())
	require.Zero(t, s.run("member", "add", "--learner", "4="+ports.Reserve(t)).code)
	require.Contains(t, s.run("member", "replace", "1=4@"+ports.Reserve(t)).stderr, "run `raftkv member remove 4`, and repeat")
}
