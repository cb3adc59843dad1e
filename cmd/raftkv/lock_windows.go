package main

import (
	"context"
	"errors"
	"io"
	"os/exec"
	"time"
)

// supervise runs child until it has ended, and kills it when interrupt or held ends. Windows has no
// signal that asks it to stop.
func supervise(interrupt, held context.Context, child *exec.Cmd, _ supervision) (ending, error) {
	child.WaitDelay = time.Second
	if err := child.Start(); err != nil {
		return ending{}, err
	}
	kill := func() { _ = child.Process.Kill() } // the only error is that it has ended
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
