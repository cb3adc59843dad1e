//go:build unix && !linux

package demo

import "syscall"

// childAttributes protects the child from Ctrl-C in the terminal: the demo stops the child
// itself. If the demo is killed, the child stops because its standard input ends.
func childAttributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true}
}
