package main

import (
	"bufio"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/creack/pty"
	"github.com/stretchr/testify/require"
)

func TestSystemLockInATerminal(t *testing.T) {
	t.Parallel()
	for name, input := range map[string]string{"terminal": `"$R" lock l -- sh job`, "pipe": `true | "$R" lock l -- sh job`, "file": `"$R" lock l -- sh job <job`} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newShell(t, startNode(t).HTTPAddr())
			require.NoError(t, os.WriteFile(s.path("job"), []byte(`echo asks; while read -r a </dev/tty; do echo "got $a"; done`), 0o600))
			bash := exec.CommandContext(t.Context(), "bash", "--norc", "--noediting", "-i")
			bash.Dir, bash.Env = s.dir, append(s.command("version").Env, "R="+binary, "HISTFILE=/dev/null")
			screen, err := pty.Start(bash)
			require.NoError(t, err)
			defer func() { _, _, _ = screen.Close(), bash.Process.Kill(), bash.Wait() }()
			defer time.AfterFunc(time.Minute, func() { _ = bash.Process.Kill() }).Stop()
			lines := bufio.NewScanner(screen)
			press := func(keys, want string) (seen string) {
				t.Helper()
				_, err := io.WriteString(screen, keys)
				require.NoError(t, err)
				for ; !strings.Contains(seen, want); seen += lines.Text() + "\n" {
					require.True(t, lines.Scan(), "no %q in %q", want, seen)
				}
				return seen
			}
			press(input+"\n", "asks")
			press("one\n", "got one")
			press("\x1a", "Stopped")
			press("fg\ntwo\n", "got two")
			press("\x1a", "Stopped")
			require.Zero(t, s.run("put", "l", "other").code)
			require.NotContains(t, press("fg\ntrue\n", "may be lost"), "got true", "the job works beside the next holder")
			require.Zero(t, s.run("delete", "l").code)
			press(input+"\n", "asks")
			press("three\n", "got three")
			press("\x03", "signal: interrupt")
			require.Equal(t, 2, s.run("get", "l").code)
		})
	}
}

func TestSystemLockLetsTheWholeJobCleanUp(t *testing.T) {
	t.Parallel()
	s := newShell(t, startNode(t).HTTPAddr())
	for _, signal := range []syscall.Signal{syscall.SIGHUP, syscall.SIGQUIT, syscall.SIGTERM} {
		cmd := s.command("lock", "l", "--wait", "1ns", "--", "sh", "-c",
			`(trap 'sleep 0.1; echo clean; exit' TERM; echo runs; while :; do sleep 0.05; done) & wait`)
		pipe, err := cmd.StdoutPipe()
		require.NoError(t, err)
		require.NoError(t, cmd.Start())
		out := bufio.NewReader(pipe)
		_, err = out.ReadString('\n')
		require.NoError(t, err)
		s.expect(step{args: "lock l --try -- echo ran", code: 3, stderr: "held by another client"})
		require.NoError(t, cmd.Process.Signal(signal))
		rest, err := io.ReadAll(out)
		require.NoError(t, err)
		require.Equal(t, "clean\n", string(rest), signal)
		require.Error(t, cmd.Wait())
		require.Equal(t, 2, s.run("get", "l").code)
	}
}

func TestSystemLockPassesItsEndpointsToTheCommand(t *testing.T) {
	t.Parallel()
	cmd := newShell(t, startNode(t).HTTPAddr()).command("lock", "l", "--value", "ann", "--", binary, "get", "l")
	cmd.Env = append(cmd.Env, endpointsEnv+"=ftp://wrong") // only --endpoints names the server
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.Contains(t, string(out), "ann\n")
}

// The job takes the terminal before its exec fails. A script can read only if raftkv has taken the terminal back.
func TestSystemLockReturnsTheTerminalIfTheJobCannotStart(t *testing.T) {
	t.Parallel()
	s := newShell(t, startNode(t).HTTPAddr())
	require.NoError(t, os.WriteFile(s.path("job"), []byte("#!/no/such/interpreter\n"), 0o700))
	script := exec.CommandContext(t.Context(), "sh", "-c", `"$R" lock l -- ./job; read -r line; echo "got $line."`)
	script.Dir, script.Env = s.dir, append(s.command("version").Env, "R="+binary)
	screen, err := pty.Start(script)
	require.NoError(t, err)
	defer func() { _, _, _ = screen.Close(), script.Process.Kill(), script.Wait() }()
	defer time.AfterFunc(time.Minute, func() { _ = script.Process.Kill() }).Stop()
	_, err = io.WriteString(screen, "input\n")
	require.NoError(t, err)
	seen, _ := io.ReadAll(screen) // ends with EIO when the script has ended
	require.Contains(t, string(seen), "no such file")
	require.Contains(t, string(seen), "got input.")
}
