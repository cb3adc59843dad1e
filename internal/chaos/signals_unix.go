//go:build unix

package chaos

import (
	"os"
	"syscall"
)

// killedExitCode is what os.ProcessState reports after Process.Kill.
const killedExitCode = -1

func stopProcess(p *os.Process) error     { return p.Signal(syscall.SIGSTOP) }
func continueProcess(p *os.Process) error { return p.Signal(syscall.SIGCONT) }
