//go:build unix

package main

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// tty is the descriptor of the controlling terminal, or -1. One process group at a time can
// read from it. raftkv passes it between its own group and the job, as a shell does.
type tty int

func openTTY() tty {
	fd, err := unix.Open("/dev/tty", unix.O_RDWR|unix.O_CLOEXEC, 0)
	if err != nil {
		return -1
	}
	return tty(fd)
}

func (t tty) close() { _ = unix.Close(int(t)) } // nothing was written

func (t tty) belongsTo(group int) bool {
	owner, err := unix.IoctlGetInt(int(t), unix.TIOCGPGRP)
	return err == nil && owner == group
}

// isFor reports whether child gets the terminal from the start. In a pipeline it gets it only when
// it asks, because the other programs can need it too.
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
	signal.Ignore(syscall.SIGTTOU) // or the call fails in the background
	defer signal.Notify(j.pauses, syscall.SIGTTOU)
	_ = unix.IoctlSetPointerInt(int(j.terminal), unix.TIOCSPGRP, group) // the terminal can be closed
}

// takeTerminal takes the terminal back, and reports whether the job had it.
func (j *job) takeTerminal() bool {
	had := j.terminal.belongsTo(j.group)
	if had {
		j.giveTerminal(syscall.Getpgrp())
	}
	return had
}

// commandStopped gives the terminal to a job that asks for it, or passes the stop on to the shell's
// job, of which raftkv is a part.
func (j *job) commandStopped(by syscall.Signal) {
	asks := by == syscall.SIGTTIN || by == syscall.SIGTTOU
	switch {
	case asks && j.terminal.belongsTo(syscall.Getpgrp()):
		j.giveTerminal(j.group)
		j.signal(syscall.SIGCONT)
	case asks || j.terminal.belongsTo(j.group):
		_ = syscall.Kill(0, syscall.SIGTSTP) // leads to pause
	}
}

// pause handles a signal that would suspend raftkv. Then nothing renews the lock, so the job stands
// still until the cluster has confirmed the lock.
func (j *job) pause(by os.Signal) {
	if by != syscall.SIGTSTP && j.takeTerminal() { // another program of the pipeline asks for it
		_ = syscall.Kill(0, syscall.SIGCONT)
		return
	}
	if session, err := unix.Getsid(0); err == nil && session == syscall.Getpgrp() {
		j.signal(syscall.SIGCONT) // there is no shell that could continue raftkv
		return
	}
	j.freeze()
	hadTerminal := j.takeTerminal()
	drain(j.continued)
	_ = syscall.Kill(os.Getpid(), syscall.SIGSTOP) // cannot fail
	<-j.continued
	drain(j.pauses)
	if !j.stillHeld() {
		j.signal(syscall.SIGKILL) // even cleaning up would be work beside the next holder
		j.killAt = time.Now()
		return
	}
	if hadTerminal && j.terminal.belongsTo(syscall.Getpgrp()) {
		j.giveTerminal(j.group)
	}
	j.signal(syscall.SIGCONT)
}

func drain(c <-chan os.Signal) {
	select {
	case <-c:
	default:
	}
}

// ctrlC passes Ctrl-C on to the script that has called raftkv. Bash ends a script only if it has
// got SIGINT itself, and the program that it waits for has ended by that signal too.
type ctrlC struct {
	interrupts chan os.Signal // of raftkv
	wentToJob  bool           // the command had the terminal and has ended by SIGINT
}

func watchCtrlC() *ctrlC {
	c := &ctrlC{interrupts: make(chan os.Signal, 1)}
	signal.Notify(c.interrupts, syscall.SIGINT)
	return c
}

// passOn returns only if there was no Ctrl-C. Otherwise it prints err and ends raftkv by SIGINT.
func (c *ctrlC) passOn(stderr io.Writer, err error) {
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
	if err != nil {
		_, _ = fmt.Fprintln(stderr, "raftkv:", oneLine(err.Error())) // there is no other place to report to
	}
	signal.Reset(syscall.SIGINT)
	_ = syscall.Kill(target, syscall.SIGINT) // cannot fail
	time.Sleep(time.Second)                  // another thread can get the signal
	os.Exit(128 + int(syscall.SIGINT))       // raftkv was started with SIGINT ignored
}
