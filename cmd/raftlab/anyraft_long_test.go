//go:build long

package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/internal/anyraft"
)

// A failure prints a command that repeats it, and one that shows it.
func TestFolderWithABug(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, os.DirFS(filepath.Join("..", "..", "internal", "anyraft", "testdata"))))
	require.NoError(t, os.Rename(filepath.Join(dir, "go.mod.txt"), filepath.Join(dir, "go.mod")))
	t.Setenv("PLANTED", "figure8")
	out, err := lab(t, "test", filepath.Join(dir, "lab"), "--only", "figure8", "--out", dir)
	require.ErrorIs(t, err, errNotAll)
	require.Contains(t, out, "A Raft in the style of MIT's lab")
	command := func(label string) []string {
		return strings.Fields(regexp.MustCompile(label + ` +raftlab (.*)`).FindStringSubmatch(out)[1])
	}

	again, err := lab(t, append(command("again"), "--out", dir)...)
	require.ErrorIs(t, err, errNotAll)
	require.Contains(t, again, "Leader completeness")
	frames, err := lab(t, append(command("look"), "--json")...)
	require.NoError(t, err)
	require.Contains(t, frames, "The run fails at “Leader completeness”")
}

// python returns the path of a copy of the Raft of docs/protocol in which old is replaced.
func python(t *testing.T, old, replacement string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("..", "..", "docs", "protocol", "raft.py"))
	require.NoError(t, err)
	require.Contains(t, string(text), old)
	name := filepath.Join(t.TempDir(), "raft.py")
	require.NoError(t, os.WriteFile(name, []byte(strings.Replace(string(text), old, replacement, 1)), 0o600))
	return name
}

func TestProgramThatAlwaysSaves(t *testing.T) {
	out, err := lab(t, "test", "--only", "alone", "--", "python3", python(t, "if [term, voted_for, log] != saved:", "if True:"))
	require.NoError(t, err, out)
	require.Regexp(t, `^  ok +alone`, out)
}

func TestClusterOfOneIsANoteForAProgram(t *testing.T) {
	out, err := lab(t, "test", "--only", "alone", "--", "python3", python(t, "    count_vote(me)\n", "    votes.add(me)\n"))
	require.NoError(t, err, out)
	require.Regexp(t, `note +alone +a single-server cluster does not work`, out)
}

func TestTraceOfAProgramHasItsPrints(t *testing.T) {
	raft := python(t, "def start_election():\n", "def start_election():\n    print('my own line', file=sys.stderr)\n")
	out, err := lab(t, "test", "--only", "alone", "--", "python3", raft)
	require.NoError(t, err, out)
	require.NotContains(t, out, "my own line")
	out, err = lab(t, "test", "--only", "alone", "--trace", "--", "python3", raft)
	require.NoError(t, err, out)
	require.Regexp(t, `s  server 1: the election timer fires.*\n +0\.\d+ s    server 1 prints \| my own line\n`, out)
}

// A bug in the posts' service always counts. An unfinished service counts only in its own folder.
func TestExitCodeForThePostsService(t *testing.T) {
	dir := postsFolder(t)
	replace := func(file, old, replacement string) {
		text, err := os.ReadFile(filepath.Join(dir, file))
		require.NoError(t, err)
		require.Contains(t, string(text), old)
		require.NoError(t, os.WriteFile(filepath.Join(dir, file), []byte(strings.ReplaceAll(string(text), old, replacement)), 0o600))
	}
	service := filepath.Join(dir, "web")
	both := func(status, says string) {
		out, err := lab(t, "test", dir, "--only", "kv-old-leader", "--out", t.TempDir())
		require.NoError(t, err, out)
		require.Regexp(t, `(?s)\n  note  kv-.*`+says, out)
		require.Contains(t, out, "verdict  raftlab test "+anyraft.Quote(service)+"\n")

		out, err = lab(t, "test", service, "--only", "kv-old-leader", "--out", t.TempDir())
		require.ErrorIs(t, err, errNotAll, out)
		require.Regexp(t, `(?s)\n  `+status+` +kv-.*`+says, out)
	}
	for bug, story := range map[string]string{"reads-without-the-log": "kv-old-leader", "no-table": "kv-lost-answer", "answers-before-the-commit": "kv-calm"} {
		t.Setenv("PLANTED", bug)
		for _, folder := range []string{dir, service} {
			out, err := lab(t, "test", folder, "--only", story, "--out", t.TempDir())
			require.ErrorIs(t, err, errNotAll, out)
			require.Regexp(t, `(?s)\n  FAIL +kv-.*Raft +is not at fault.*a rule is broken`, out)
			require.NotContains(t, out, "verdict  raftlab")
		}
	}

	t.Setenv("PLANTED", "")
	const submit = "(order webapi.Order) chan webapi.Answer {"
	for stub, says := range map[string]string{`panic("write me")`: "write me", "return nil": "Raft +"} {
		replace("web/web.go", submit, submit+stub+";")
		both("FAIL", says)
		replace("web/web.go", submit+stub+";", submit)
	}
	for _, file := range []string{"web/web.go", "webapi/webapi.go", "webclient/webclient.go"} {
		replace(file, "StatusFailedCommit", "Lost")
	}
	replace("webclient/webclient.go", "// Get returns", "func (*Caller) CAS(key, old, text string) {}\nfunc (*Caller) Close() {}\n// Get returns")
	out, err := lab(t, "test", service, "--only", "kv-calm")
	require.NoError(t, err, out)
	require.Contains(t, out, "Retries were not tested")
	require.Regexp(t, `Not tested: CAS\. .*\n\n.*no rule was broken`, out)

	replace("web/web.go", "server.ListenAndServe()", "server.Serve(nil)")
	both("limit", "calls ListenAndServe of an http.Server")

	replace("webclient/webclient.go", ") Put(", ") Set(")
	out, err = lab(t, "test", dir, "--seeds", "1")
	require.NoError(t, err, out)
	require.Regexp(t, `web handles HTTP, but was not tested as a service.* Put\(context.*\n\n.*no rule was broken`, out)
}

func TestRaftThatAServicesStoryBlamesFails(t *testing.T) {
	t.Setenv("PLANTED", "entries-not-saved")
	out, err := lab(t, "test", postsFolder(t), "--only", "kv-restart", "--out", t.TempDir())
	require.ErrorIs(t, err, errNotAll, out)
	require.Regexp(t, `(?s)Raft +is at fault.*clusters in \S+: a rule is broken`, out)
}
