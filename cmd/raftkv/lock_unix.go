//go:build unix

package main

import (
	"os"
	"os/exec"
	"syscall"
)

// ownProcesses prepares child, and returns a function that asks it to stop or kills it. The child
// gets a process group, so that this also reaches what it has started. But a child that can read
// from a terminal must stay in the terminal's group.
func ownProcesses(child *exec.Cmd) (stop func(kill bool)) {
	group := !inForeground(child)
	child.SysProcAttr = &syscall.SysProcAttr{Setpgid: group}
	dieWithParent(child.SysProcAttr)
	return func(kill bool) {
		signal := syscall.SIGTERM
		if kill {
			signal = syscall.SIGKILL
		}
		// The only error is that all have ended.
		if group {
			_ = syscall.Kill(-child.Process.Pid, signal)
		} else {
			_ = child.Process.Signal(signal)
		}
	}
}

// inForeground reports whether the standard input of child is a terminal.
func inForeground(child *exec.Cmd) bool {
	file, ok := child.Stdin.(*os.File)
	if !ok {
		return false
	}
	info, err := file.Stat()
	null, nullErr := os.Stat(os.DevNull)
	return err == nil && nullErr == nil && info.Mode()&os.ModeCharDevice != 0 && !os.SameFile(info, null)
}

// exitCodeOf returns the exit code that a shell would report.
func exitCodeOf(ended *exec.ExitError) int {
	if status, ok := ended.Sys().(syscall.WaitStatus); ok && status.Signaled() {
		return 128 + int(status.Signal())
	}
	return ended.ExitCode()
}
