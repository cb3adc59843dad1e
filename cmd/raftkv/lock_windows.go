package main

import (
	"context"
	"errors"
	"io"
	"os/exec"
	"time"
)

// supervise runs child until it has ended. It kills child when raftkv is told to stop (the context
// interrupt ends) or when the lock may be lost (the context held ends). There is no grace period, because
// Windows has no signal that asks a process to stop.
func supervise(interrupt, held context.Context, child *exec.Cmd, _ supervision) (ending, error) {
	child.WaitDelay = time.Second
	if err := child.Start(); err != nil {
		return ending{}, err
	}
	kill := func() { _ = child.Process.Kill() } // this fails only if the child has already ended
	defer context.AfterFunc(interrupt, kill)()
	cancelKill := context.AfterFunc(held, kill)
	err := child.Wait()
	var end ending
	if !cancelKill() {
		end.stopped = "the command's own process"
	}
	if ended, ok := errors.AsType[*exec.ExitError](err); ok {
		end.code, end.text, err = ended.ExitCode(), ended.Error(), nil
	}
	return end, err
}

// ctrlC has nothing to do on Windows, where every process of the console gets Ctrl-C.
type ctrlC struct{}

func watchCtrlC() *ctrlC { return &ctrlC{} }

func (*ctrlC) passOn(io.Writer, error) {}
