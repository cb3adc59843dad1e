package demo

import (
	"errors"
	"io"
	"os"
	"syscall"
)

// childAttributes protects the child from Ctrl-C in the terminal: the demo stops the child
// itself. If the demo is killed, the child stops because its standard input ends.
func childAttributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{CreationFlags: syscall.CREATE_NEW_PROCESS_GROUP}
}

// pauseProcess returns an error, because Windows has no such signal.
func pauseProcess(*os.Process, bool) error {
	return errors.New("Windows cannot pause a process; try crash")
}

// foregroundOnly returns in, because Windows has no job control.
func foregroundOnly(in io.Reader) io.Reader { return in }
