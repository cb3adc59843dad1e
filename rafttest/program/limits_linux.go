package program

import (
	"os"
	"os/exec"
	"syscall"
	"time"
	"unsafe"
)

// Start starts a process that cannot go beyond the limits. Neither can the processes that it
// starts. It does not get the signals of this terminal. If this process has a lower hard limit, that
// limit stays.
func (l Limits) Start(cmd *exec.Cmd) error {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if cmd.Cancel != nil { // it is from CommandContext
		cmd.Cancel = func() error { kill(cmd); return nil }
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	for _, limit := range []struct {
		which int
		value uint64
	}{
		{syscall.RLIMIT_CPU, uint64(l.CPU / time.Second)},
		{syscall.RLIMIT_DATA, l.Memory},
		{syscall.RLIMIT_FSIZE, l.FileSize},
	} {
		var inherited syscall.Rlimit
		if syscall.Getrlimit(limit.which, &inherited) == nil {
			limit.value = min(limit.value, inherited.Max)
		}
		value := syscall.Rlimit{Cur: limit.value, Max: limit.value}
		_, _, err := syscall.RawSyscall6(syscall.SYS_PRLIMIT64, uintptr(cmd.Process.Pid), uintptr(limit.which), uintptr(unsafe.Pointer(&value)), 0, 0, 0)
		if err != 0 {
			kill(cmd)
			_ = cmd.Wait() // it reports the kill
			return os.NewSyscallError("prlimit", err)
		}
	}
	return nil
}

// kill ends a process and those that it has started.
func kill(cmd *exec.Cmd) { syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }

func overCPU(s *os.ProcessState) bool {
	status, ok := s.Sys().(syscall.WaitStatus)
	return ok && status.Signaled() && (status.Signal() == syscall.SIGXCPU || status.Signal() == syscall.SIGKILL)
}
