//go:build unix

package job

import (
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// tty is the file descriptor of the controlling terminal, or -1 if there is no terminal. Only one process
// group at a time can read from the terminal. As a shell does, raftkv passes the terminal between its own
// group and the job, which is the command of raftkv lock and the processes that it starts.
type tty int

func openTTY() tty {
	fd, err := unix.Open("/dev/tty", unix.O_RDWR|unix.O_CLOEXEC, 0)
	if err != nil {
		return -1
	}
	return tty(fd)
}

func (t tty) close() { _ = unix.Close(int(t)) } // an error here loses no data

func (t tty) belongsTo(group int) bool {
	owner, err := unix.IoctlGetInt(int(t), unix.TIOCGPGRP)
	return err == nil && owner == group
}

// isFor reports whether child gets the terminal from the start. In a pipeline, child gets the terminal
// only when it tries to use it, because the other programs of the pipeline may need it too.
func (t tty) isFor(child *exec.Cmd) bool {
	isTerminal := func(file *os.File) bool {
		_, err := unix.IoctlGetWinsize(int(file.Fd()), unix.TIOCGWINSZ)
		return err == nil
	}
	in, _ := child.Stdin.(*os.File)
	out, _ := child.Stdout.(*os.File)
	return t.belongsTo(syscall.Getpgrp()) && isTerminal(in) && isTerminal(out)
}

func (j *job) giveTerminal(group int) {
	signal.Ignore(syscall.SIGTTOU) // otherwise the ioctl fails while raftkv is in the background
	defer signal.Notify(j.pauses, syscall.SIGTTOU)
	_ = unix.IoctlSetPointerInt(int(j.terminal), unix.TIOCSPGRP, group) // this fails if the terminal has been closed
}

// takeTerminal takes the terminal back, and reports whether the job had it.
func (j *job) takeTerminal() bool {
	had := j.terminal.belongsTo(j.group)
	if had {
		j.giveTerminal(syscall.Getpgrp())
	}
	return had
}

// commandStopped handles a signal that has suspended the command. SIGTTIN and SIGTTOU mean that the
// command wants the terminal, so it gets the terminal if raftkv has it. If raftkv is in the background, or
// the user has pressed Ctrl-Z, raftkv suspends its own process group too, so that the calling shell sees a
// stopped job.
func (j *job) commandStopped(by syscall.Signal) {
	asks := by == syscall.SIGTTIN || by == syscall.SIGTTOU
	switch {
	case asks && j.terminal.belongsTo(syscall.Getpgrp()):
		j.giveTerminal(j.group)
		j.signal(syscall.SIGCONT)
	case asks || j.terminal.belongsTo(j.group):
		_ = syscall.Kill(0, syscall.SIGTSTP) // raftkv receives this signal too, and handles it in pause
	}
}

// pause handles a signal that would suspend raftkv. A suspended raftkv cannot renew the lock, so pause
// suspends the job first, and continues it only after the cluster has confirmed that the lock is still
// held.
func (j *job) pause(by os.Signal) {
	if by != syscall.SIGTSTP && j.takeTerminal() { // another program of the pipeline wants the terminal
		_ = syscall.Kill(0, syscall.SIGCONT)
		return
	}
	if session, err := unix.Getsid(0); err == nil && session == syscall.Getpgrp() {
		j.signal(syscall.SIGCONT) // there is no shell that could continue raftkv
		return
	}
	// If a nested raftkv lock has suspended its job, only that raftkv can continue the job, because it
	// must confirm its own lock first.
	notOurs := slices.DeleteFunc(j.others.outside(j.group), func(p descendant) bool { return !p.nested || !p.suspended })
	j.freeze()
	hadTerminal := j.takeTerminal()
	drain(j.continued)
	_ = syscall.Kill(os.Getpid(), syscall.SIGSTOP) // cannot fail
	<-j.continued
	drain(j.pauses)
	if !j.StillHeld() {
		j.signal(syscall.SIGKILL) // no SIGTERM, because even the cleanup would run concurrently with the next holder
		j.killAt = time.Now()
		return
	}
	if hadTerminal && j.terminal.belongsTo(syscall.Getpgrp()) {
		j.giveTerminal(j.group)
	}
	j.signalExcept(syscall.SIGCONT, func(p descendant) bool { return slices.ContainsFunc(notOurs, p.is) })
}

func drain(c <-chan os.Signal) {
	select {
	case <-c:
	default:
	}
}

// CtrlC passes Ctrl-C on to the script that has called raftkv. Bash ends a script only if both of these
// are true: bash itself has received SIGINT, and the program that it waits for has been ended by SIGINT.
type CtrlC struct {
	interrupts chan os.Signal // SIGINTs that raftkv itself receives
	wentToJob  bool           // the command had the terminal and has ended by SIGINT
}

func WatchCtrlC() *CtrlC {
	c := &CtrlC{interrupts: make(chan os.Signal, 1)}
	signal.Notify(c.interrupts, syscall.SIGINT)
	return c
}

// PassOn does nothing if the user has not pressed Ctrl-C. Otherwise it calls report, and ends raftkv by
// SIGINT.
func (c *CtrlC) PassOn(report func()) {
	signal.Stop(c.interrupts)
	terminal := openTTY()
	defer terminal.close()
	var target int
	switch {
	case c.wentToJob:
		target = 0 // raftkv's process group, which the terminal would have signalled
	case len(c.interrupts) > 0 && terminal.belongsTo(syscall.Getpgrp()):
		target = os.Getpid() // the terminal has signalled the rest of the group
	default:
		return
	}
	report()
	signal.Reset(syscall.SIGINT)
	_ = syscall.Kill(target, syscall.SIGINT) // cannot fail
	time.Sleep(time.Second)                  // another thread may handle the signal, a moment later
	os.Exit(128 + int(syscall.SIGINT))       // reached only if raftkv was started with SIGINT ignored
}
