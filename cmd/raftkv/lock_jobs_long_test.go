//go:build long && linux

package main

import (
	"cmp"
	"io"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/creack/pty"
	"github.com/prometheus/procfs"
	"github.com/stretchr/testify/require"
)

// jobScript is a script for raftkv lock. In it, `sh work` runs until the test creates the file
// "finish", and `sh work later` until it creates "later".
type jobScript struct {
	name, text string
	call       string // the line of the calling script; "$@" is raftkv lock or flock
	typed      string // the answer to a prompt
	workers    int
	code       int // after a normal end

	lingers, awaited bool   // a worker outlives the script; raftkv waits for that worker
	daemons          int    // workers that raftkv never stops
	missCtrlC        int    // workers that the terminal's SIGINT does not end
	defersCtrlC      bool   // the shell first waits for such a worker, also without a lock
	afterCtrlC       string // the exit code if the script does not end by SIGINT
}

var jobScripts = []jobScript{
	{name: "exit code", text: `sh work; exit 7`, workers: 1, code: 7},
	{name: "pipeline", text: `sh work | sh work | cat`, workers: 2},
	{name: "timeout", text: `timeout 100 sh work; true`, workers: 1, missCtrlC: 1, defersCtrlC: true},
	{name: "timeout --foreground", text: `timeout --foreground 100 sh work; true`, workers: 1},
	{name: "timeout in bash", text: `exec bash -c 'timeout 100 sh work; true'`, workers: 1, missCtrlC: 1, defersCtrlC: true, afterCtrlC: "0"},
	{name: "timeout ignoring SIGTERM", text: `timeout 100 sh -c 'trap "" TERM; . ./work'; true`, workers: 1, missCtrlC: 1, defersCtrlC: true},
	{name: "xargs", text: `echo finish finish finish | xargs -n1 -P3 sh work`, workers: 3},
	{name: "make", text: `printf 'all: a b\na b:\n\tsh work\n' >Makefile; make -j2`, workers: 2},
	{name: "background and wait", text: `sh work & sh work & wait`, workers: 2, missCtrlC: 2},
	{name: "background left behind", text: `sh work later & sh work`, workers: 2, lingers: true, awaited: true, missCtrlC: 1},
	{name: "orphaned timeout", text: `(timeout 100 sh work later &); sh work`, workers: 2, lingers: true, missCtrlC: 1},
	{name: "service restart", workers: 2, lingers: true, daemons: 1, missCtrlC: 1, text: `
		old=$(setsid sleep 100 >/dev/null & echo $!)
		kill $old; while kill -0 $old; do sleep 0.1; done
		(setsid sh work later &); sh work`},
	{name: "prompt", text: `printf 'go on? '; read -r a; [ "$a" = yes ] && sh work`, typed: "yes\n", workers: 1},
	{name: "trap and exit", text: `trap 'exit 9' INT; sh work`, workers: 1, afterCtrlC: "9"},
	{name: "trap and kill", text: `trap 'trap - INT; kill -INT $$' INT; sh work`, workers: 1},
	{name: "output to a file", text: `timeout 100 sh work; true`, call: `"$@" dash job >log`, workers: 1, missCtrlC: 1},
}

// jobRun is a Bash script that calls a job script, in a session and a terminal of its own.
type jobRun struct {
	*shell
	flock    bool
	keyboard io.Writer
	screen   lockedBuffer
}

func startJob(t *testing.T, script jobScript, flock bool) *jobRun {
	for _, program := range []string{"bash", "dash", "flock", "make", "setsid", "timeout", "xargs"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Skip(err)
		}
	}
	r := &jobRun{shell: newShell(t, startNode(t).HTTPAddr()), flock: flock}
	r.write("work", `echo $$ >>workers; until [ -e "${1:-finish}" ] || [ ! -e work ]; do sleep 0.1; done; echo $$ >>finished`)
	r.write("job", "echo $$ >script; echo $PPID >holder\n"+script.text)
	r.write("caller", cmp.Or(script.call, `"$@" dash job`)+"\necho $? >next")
	// The session leader stays, because its end would send SIGHUP to what the job has left behind.
	args := []string{"-c", `trap : INT; bash caller "$@"; echo $? >ended; read -r _`, "-"}
	if flock {
		args = append(args, "flock", "l")
	} else {
		args = append(args, binary, "lock", "l", "--ttl", "6s", "--timeout", "3s", "--")
	}
	leader := exec.Command("bash", args...)
	leader.Dir, leader.Env = r.dir, r.command("version").Env
	terminal, err := pty.Start(leader)
	require.NoError(t, err)
	r.keyboard = terminal
	go func() { _, _ = io.Copy(&r.screen, terminal) }()
	t.Cleanup(func() {
		r.write("finish", "")
		r.write("later", "")
		_, _, _ = leader.Process.Kill(), leader.Wait(), terminal.Close()
		r.await("the workers end", func() bool { return r.alive("workers")+r.alive("holder") == 0 })
	})
	r.press(script.typed)
	r.await("the workers start", func() bool { return r.alive("workers") == script.workers })
	return r
}

func (r *jobRun) write(name, text string) {
	require.NoError(r.t, os.WriteFile(r.path(name), []byte(text), 0o600))
}

// read returns "" for a missing file.
func (r *jobRun) read(name string) string {
	text, _ := os.ReadFile(r.path(name))
	return strings.TrimSpace(string(text))
}

func (r *jobRun) press(keys string) {
	_, err := io.WriteString(r.keyboard, keys)
	require.NoError(r.t, err)
}

func (r *jobRun) await(what string, ok func() bool) {
	r.t.Helper()
	require.Eventually(r.t, ok, 30*time.Second, 20*time.Millisecond, "%s; the screen: %s", what, &r.screen)
}

// states returns a letter for each process that a file lists and that has not ended.
func (r *jobRun) states(file string) (letters string) {
	for _, word := range strings.Fields(r.read(file)) {
		pid, _ := strconv.Atoi(word)
		if p, err := procfs.NewProc(pid); err == nil {
			if stat, err := p.Stat(); err == nil && stat.State != "Z" {
				letters += stat.State
			}
		}
	}
	return letters
}

func (r *jobRun) alive(file string) int { return len(r.states(file)) }

// next waits for the calling script. It returns the exit code that the next step saw, or "".
func (r *jobRun) next() string {
	r.t.Helper()
	r.await("the calling script ends", func() bool { return r.read("ended") != "" })
	return r.read("next")
}

func (r *jobRun) held() bool {
	if r.flock {
		return exec.Command("flock", "-n", r.path("l"), "true").Run() != nil
	}
	return r.run("get", "l").code == 0
}

// signal sends s to the process that a file names.
func (r *jobRun) signal(file string, s syscall.Signal) {
	pid, err := strconv.Atoi(r.read(file))
	require.NoError(r.t, err)
	require.NoError(r.t, syscall.Kill(pid, s))
}

func endNormally(t *testing.T, r *jobRun, script jobScript) {
	require.True(t, r.held())
	r.write("finish", "")
	if script.awaited && !r.flock {
		r.await("the note", func() bool { return strings.Contains(r.screen.String(), "keeping the lock") })
		require.True(t, r.held())
		r.write("later", "")
	}
	require.Equal(t, strconv.Itoa(script.code), r.next())
	require.Equal(t, r.flock && script.lingers, r.held())
	r.write("later", "")
	r.await("all work is done", func() bool { return len(strings.Fields(r.read("finished"))) == script.workers })
}

func endByCtrlC(t *testing.T, r *jobRun, script jobScript) {
	r.press("\x03")
	if r.flock {
		require.Empty(t, r.next())
		r.await("what flock leaves", func() bool { return r.alive("workers") == script.missCtrlC && r.held() == (script.missCtrlC > 0) })
		if script.defersCtrlC {
			require.Equal(t, 1, r.alive("script"))
		}
		return
	}
	if script.defersCtrlC {
		r.await("the echo", func() bool { return strings.Contains(r.screen.String(), "^C") })
		r.write("finish", "")
	}
	require.Equal(t, script.afterCtrlC, r.next())
	require.Equal(t, script.daemons, r.alive("workers"))
	require.False(t, r.held())
}

func endBySIGTERM(t *testing.T, r *jobRun, script jobScript) {
	r.signal("holder", syscall.SIGTERM)
	require.Equal(t, "143", r.next())
	require.Equal(t, script.daemons, r.alive("workers"))
	require.False(t, r.held())
}

func endByLoss(t *testing.T, r *jobRun, script jobScript) {
	require.Zero(t, r.run("delete", "l").code)
	require.Equal(t, "5", r.next())
	require.Equal(t, script.daemons, r.alive("workers"))
	r.await("the message", func() bool { return strings.Contains(r.screen.String(), "may be lost") })
	if script.daemons == 0 {
		r.await("the message", func() bool { return strings.Contains(r.screen.String(), "the job was stopped") })
		return
	}
	require.NotContains(t, r.screen.String(), "stopped")
	require.Regexp(t, `without the lock.* (`+strings.ReplaceAll(r.read("workers"), "\n", "|")+`) \(sh\)`, r.screen.String())
}

func TestSystemLockRunsRealScripts(t *testing.T) {
	t.Parallel()
	for _, script := range jobScripts {
		for name, end := range map[string]func(*testing.T, *jobRun, jobScript){
			"normal": endNormally, "Ctrl-C": endByCtrlC, "SIGTERM": endBySIGTERM, "lost": endByLoss,
			"flock normal": endNormally, "flock Ctrl-C": endByCtrlC,
		} {
			t.Run(script.name+"/"+name, func(t *testing.T) {
				t.Parallel()
				end(t, startJob(t, script, strings.HasPrefix(name, "flock")), script)
			})
		}
	}
}

func TestSystemLockSuspendsOtherProcessGroups(t *testing.T) {
	t.Parallel()
	// With job control, the caller can continue raftkv. Exec keeps the worker from waiting in vfork.
	script := jobScript{
		text:    `timeout 100 sh -c 'echo $$ >>workers; exec sleep 100'; true`,
		call:    `set -m; "$@" dash job; read -r _; fg`,
		workers: 1,
	}
	r := startJob(t, script, false)
	r.press("\x1a")
	r.await("the worker is suspended", func() bool { return r.states("workers")+r.states("holder") == "TT" })
	r.press("\n")
	r.await("the worker goes on", func() bool { return r.states("workers") == "S" })
	endBySIGTERM(t, r, script)
}

func TestSystemLockSparesAChildThatItHasInherited(t *testing.T) {
	t.Parallel()
	script := jobScript{
		text:    `sh work`,
		call:    `(timeout 100 sh work later & until [ -s workers ]; do sleep 0.1; done; exec "$@" dash job)`,
		workers: 2, daemons: 1,
	}
	endBySIGTERM(t, startJob(t, script, false), script)
}

func TestSystemLockSaysWhenAProcessSurvives(t *testing.T) {
	t.Parallel()
	// A zombie whose parent has become a daemon stands in for a process that SIGKILL cannot end.
	r := startJob(t, jobScript{text: `(sleep 100 & exec setsid bash -c 'echo $$ >>workers; exec cat <>fifo') & wait`,
		call: `mkfifo fifo; "$@" dash job`, workers: 1}, false)
	pid, err := strconv.Atoi(r.read("workers"))
	require.NoError(t, err)
	defer func() { _ = syscall.Kill(pid, syscall.SIGKILL) }()
	require.Zero(t, r.run("delete", "l").code)
	require.Equal(t, "5", r.next())
	r.await("the message", func() bool { return strings.Contains(r.screen.String(), "did not exit after SIGKILL") })
	require.NotContains(t, r.screen.String(), "was stopped")
}

func TestSystemCtrlCWhileWaitingForALockEndsTheScript(t *testing.T) {
	t.Parallel()
	r := startJob(t, jobScript{call: `"$1" put l other; "$@" dash job`}, false)
	r.await("the note", func() bool { return strings.Contains(r.screen.String(), "waiting for the lock") })
	r.press("\x03")
	require.Empty(t, r.next())
}

// su -c starts a session in the same way as setsid.
func TestSystemLockNamesWorkInAnotherSession(t *testing.T) {
	t.Parallel()
	script := jobScript{text: `setsid -w sh work`, workers: 1, daemons: 1}
	endByLoss(t, startJob(t, script, false), script)
	r := startJob(t, script, false)
	endBySIGTERM(t, r, script)
	r.await("the warning", func() bool { return strings.Contains(r.screen.String(), r.read("workers")+" (sh)") })
}

// nestedLocks calls the job under a second lock, m. The files "outer" and "holder" name the two raftkv processes.
const nestedLocks = `"$@" sh -c 'echo $PPID >outer; exec "$0" lock m --timeout 100s -- dash job' "$1"`

func TestSystemNestedLocksSendOneSIGTERMAndThenSIGKILL(t *testing.T) {
	t.Parallel()
	// Two signals that arrive together count as one, so a single run could miss the second signal.
	for run := range 4 {
		t.Run(strconv.Itoa(run), func(t *testing.T) {
			t.Parallel()
			r := startJob(t, jobScript{call: nestedLocks, workers: 1,
				text: `trap 'echo TERM >>signals' TERM; echo $$ >>workers; until [ -e finish ]; do sleep 1 & wait; done`}, false)
			r.signal("outer", syscall.SIGTERM)
			require.Equal(t, "137", r.next())
			require.Equal(t, "TERM", r.read("signals"))
			require.Zero(t, r.alive("workers"))
		})
	}
}

func TestSystemNestedLocksAreSuspendedTogether(t *testing.T) {
	t.Parallel()
	r := startJob(t, jobScript{call: "set -m; " + nestedLocks + "; read -r _; fg; read -r _; fg", workers: 1,
		text: `mkfifo idle; trap 'echo CONT >>signals' CONT; echo $$ >>workers; until [ -e finish ]; do read -r _ <>idle; done`}, false)
	suspend := func() {
		r.press("\x1a")
		r.await("all are suspended", func() bool { return r.states("workers")+r.states("holder")+r.states("outer") == "TTT" })
	}
	suspend()
	r.press("\n")
	r.await("the job goes on", func() bool { return r.read("signals") != "" })

	suspend()
	require.Zero(t, r.run("put", "m", "other").code)
	r.press("\n")
	require.Equal(t, "5", r.next())
	require.Equal(t, "CONT", r.read("signals"), "the job went on beside the next holder of the inner lock")
}
