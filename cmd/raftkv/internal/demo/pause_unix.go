//go:build unix

package demo

import (
	"os"
	"syscall"
)

// pauseProcess pauses a process or lets it continue.
func pauseProcess(p *os.Process, pause bool) error {
	if pause {
		return p.Signal(syscall.SIGSTOP)
	}
	return p.Signal(syscall.SIGCONT)
}
