//go:build unix

package main

import (
	"bufio"
	"bytes"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestPastedWordsStayText(t *testing.T) {
	t.Parallel()
	for _, word := range []string{"plain", "$(echo ran) `echo ran` !! *", "it's", "a\nb\x1b[2J'$x", "~", "=ls", ""} {
		require.NotContains(t, shellWord(word), "\n")
		got, err := exec.CommandContext(t.Context(), "bash", "-c", "printf %s "+shellWord(word)).Output()
		require.NoError(t, err)
		require.Equal(t, word, string(got))
	}
	newShell(t, startNode(t).HTTPAddr()).expect(step{args: "put $(a) v", stdout: "OK\n"}, step{args: "put z v", stdout: "OK\n"},
		step{args: "scan --limit 1", stdout: "$(a)\tv\n", code: 6, stderr: "--after '$(a)' "})
}

func TestLinksStayAndPipesAreRefused(t *testing.T) {
	t.Parallel()
	s := newShell(t, startNode(t).HTTPAddr())
	require.NoError(t, os.Symlink("real-session", s.path(sessionName)))
	require.NoError(t, os.Symlink("real-backup", s.path("backup")))
	require.NoError(t, syscall.Mkfifo(s.path("pipe"), 0o600))
	s.expect(step{args: "put k v", stdout: "OK\n"},
		step{args: "put k v --session " + s.path("pipe"), code: 1, stderr: "not a regular file"},
		step{args: "snapshot save pipe", code: 1, stderr: "not a regular file"})
	require.Zero(t, s.run("snapshot", "save", "backup").code)
	require.FileExists(t, s.path("real-session"))
	require.FileExists(t, s.path("real-backup"))
}

// brokenPipe returns a pipe without a reader.
func brokenPipe(t *testing.T) *os.File {
	t.Helper()
	r, w, err := os.Pipe()
	require.NoError(t, err)
	require.NoError(t, r.Close())
	t.Cleanup(func() { require.NoError(t, w.Close()) })
	return w
}

func TestSystemServerAndWritesOutliveTheirReaders(t *testing.T) {
	t.Parallel()
	f := newFleet(t, 1)
	f.knows(1)
	server := f.command(f.serveArgs(1, "--cluster", f.members(1))...)
	server.Stdout, server.Stderr = brokenPipe(t), brokenPipe(t)
	require.NoError(t, server.Start())
	t.Cleanup(func() { _ = server.Process.Kill() }) // it has ended, unless the test fails
	write := f.command("append", "k", "x", "--timeout", "1m")
	write.Stdout, write.Stderr = brokenPipe(t), brokenPipe(t)
	require.NoError(t, write.Run())
	f.must("snapshot", "take")
	require.Equal(t, "x\n", f.must("get", "k"))
	require.NoError(t, server.Process.Signal(syscall.SIGTERM))
	require.NoError(t, server.Wait())
}

func TestLogDropsLinesForAReaderThatStandsStill(t *testing.T) {
	t.Parallel()
	r, w := io.Pipe()
	log, flush := queued(w, brokenPipe(t), "text")
	for range 2 * queuedLines { // none of them waits
		_, err := io.WriteString(log, "line\n")
		require.NoError(t, err)
	}
	lines := bufio.NewScanner(r)
	for range queuedLines {
		require.True(t, lines.Scan())
	}
	_, err := io.WriteString(log, "last\n")
	require.NoError(t, err)
	go func() { flush(); w.CloseWithError(nil) }()
	var rest []string
	for lines.Scan() {
		rest = append(rest, lines.Text())
	}
	require.Regexp(t, `too slow" lines=\d+`, strings.Join(rest, "\n"))
}

func TestSystemServerNamesItsUnusableCertificate(t *testing.T) {
	t.Parallel()
	f := newFleet(t, 1)
	dir := f.path("certs")
	f.must("cert", "ca", "--certs", dir, "--days", "2")
	require.Contains(t, f.must("cert", "server", "2", "127.0.0.1, [::1]", "--certs", dir), "when its CA ends")
	require.NoError(t, os.Rename(filepath.Join(dir, "server-2.pem"), filepath.Join(dir, "server-1.pem")))
	f.start(1, "--cluster", f.members(1), "--certs", dir)
	f.eventually("a line about it", func() bool {
		return strings.Contains(f.running[1].output.String(), "does not have the name server-1.raftkv")
	})
}

func TestLockRunsOneCommandAtATime(t *testing.T) {
	t.Parallel()
	s := newShell(t, startNode(t).HTTPAddr())
	tokens := s.path("tokens")
	codes := atOnce(make([]int, 3), func(int) int {
		script := `echo "$RAFTKV_TOKEN" >>"$0"; sleep 0.05; echo "$RAFTKV_TOKEN" >>"$0"; exit 7`
		return s.run("lock", "l", "--", "sh", "-c", script, tokens).code
	})
	require.Equal(t, []int{7, 7, 7}, codes)
	text, err := os.ReadFile(tokens)
	require.NoError(t, err)
	require.Equal(t, "1 1 3 3 5 5", strings.Join(strings.Fields(string(text)), " "))
	require.NoFileExists(t, s.path(sessionName))
	s.expect(step{args: "lock -5 --try -- echo -1 --", stdout: "-1 --\n"}, step{args: "lock -- -key -- echo ran", stdout: "ran\n"},
		step{args: "put -5 other", stdout: "OK\n"}, step{args: "lock --try -5 -- echo ran", code: 3, stderr: `the lock "-5" is held by another client`},
		step{args: "lock -5 --", code: 1, stderr: "specify a key"}, step{args: "lock -5 -6 -- true", code: 1, stderr: "specify a key"})
	s.expect(step{args: "get l", code: 2}, step{args: "lock l true", code: 1}, step{args: "lock l -- no-such-program", code: 1},
		step{args: "put l other", stdout: "OK\n"}, step{args: "lock l --wait 300ms -- echo ran", code: 3, stderr: `"other"`})
}

// The command and its child processes must end, although they ignore SIGTERM. The pipe is closed only when
// all of them have ended.
func TestSystemLockStopsItsCommand(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		harm func(*shell, *exec.Cmd)
		code int
		left int // the exit code of get
	}{
		"lost":   {func(s *shell, _ *exec.Cmd) { s.run("put", "l", "other") }, 5, 0},
		"signal": {func(_ *shell, cmd *exec.Cmd) { require.NoError(t, cmd.Process.Signal(syscall.SIGTERM)) }, 128 + 9, 2},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newShell(t, startNode(t).HTTPAddr())
			cmd := s.command("lock", "l", "--ttl", "6s", "--timeout", "2s", "--", "sh", "-c", `trap "" TERM; sleep 100 & echo runs; wait`)
			var stderr bytes.Buffer
			cmd.Stderr = &stderr
			out, err := cmd.StdoutPipe()
			require.NoError(t, err)
			require.NoError(t, cmd.Start())
			_, err = bufio.NewReader(out).ReadString('\n')
			require.NoError(t, err)
			began := time.Now()
			test.harm(s, cmd)
			_, err = io.ReadAll(out)
			require.NoError(t, err)
			require.Less(t, time.Since(began), time.Minute)
			require.Error(t, cmd.Wait())
			require.Equal(t, test.code, cmd.ProcessState.ExitCode(), stderr.String())
			require.Equal(t, test.left, s.run("get", "l").code)
		})
	}
}
