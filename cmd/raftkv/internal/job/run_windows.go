package job

import (
	"context"
	"errors"
	"os/exec"
	"time"
)

// Run runs child until it has ended. It kills child when raftkv is told to stop (the context
// interrupt ends) or when the lock may be lost (the context held ends). There is no grace period, because
// Windows has no signal that asks a process to stop.
func Run(interrupt, held context.Context, child *exec.Cmd, _ Options) (Ending, error) {
	child.WaitDelay = time.Second
	if err := child.Start(); err != nil {
		return Ending{}, err
	}
	kill := func() { _ = child.Process.Kill() } // this fails only if the child has already ended
	defer context.AfterFunc(interrupt, kill)()
	cancelKill := context.AfterFunc(held, kill)
	err := child.Wait()
	var end Ending
	if !cancelKill() {
		end.Stopped = "the command's own process"
	}
	if ended, ok := errors.AsType[*exec.ExitError](err); ok {
		end.Code, end.Text, err = ended.ExitCode(), ended.Error(), nil
	}
	return end, err
}

// CtrlC has nothing to do on Windows, where every process of the console gets Ctrl-C.
type CtrlC struct{}

func WatchCtrlC() *CtrlC { return &CtrlC{} }

func (*CtrlC) PassOn(func()) {}
