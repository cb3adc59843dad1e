package main

import "os/exec"

// ownProcesses returns a function that kills child. Windows has no signal that asks it to stop.
func ownProcesses(child *exec.Cmd) (stop func(kill bool)) {
	return func(bool) { _ = child.Process.Kill() } // the only error is that it has ended
}

func exitCodeOf(ended *exec.ExitError) int { return ended.ExitCode() }
