package demo

import "syscall"

// childAttributes protects the child from Ctrl-C in the terminal: the demo stops the child
// itself. If the demo is killed, the kernel kills the child, even a paused one.
func childAttributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}
