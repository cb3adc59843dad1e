package main

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/spf13/cobra"
)

var errInterrupted = errors.New("interrupted")

// untilSignal returns what do returns, or errInterrupted if ctx ends first. It is for work that
// no context can end, such as a read from a pipe. do then goes on until the process ends.
func untilSignal[R any](ctx context.Context, grace time.Duration, do func() (R, error)) (R, error) {
	type ended struct {
		result R
		err    error
	}
	done := make(chan ended, 1)
	go func() {
		result, err := do()
		done <- ended{result, err}
	}()
	select {
	case e := <-done:
		return e.result, e.err
	case <-ctx.Done():
	}
	select {
	case e := <-done:
		return e.result, e.err
	case <-time.After(grace):
		return ended{}.result, errInterrupted
	}
}

// lastWords is how long a command waits for the reader of its output after a signal.
const lastWords = 500 * time.Millisecond

// canBlock reports whether a write to w can wait for another program.
func canBlock(w io.Writer) bool {
	file, ok := w.(*os.File)
	if !ok {
		return false
	}
	info, err := file.Stat()
	return err == nil && !info.Mode().IsRegular()
}

// stream is standard output or standard error. A terminal gets no control characters, and a signal
// ends a write that waits for its reader.
type stream struct {
	ctx context.Context // Write has no argument for it
	raw io.Writer       // for the command of raftkv lock
	to  io.Writer
}

func newStream(ctx context.Context, w io.Writer) stream { return stream{ctx, w, printable(w)} }

func (s stream) Write(b []byte) (int, error) {
	if !canBlock(s.raw) {
		return s.to.Write(b)
	}
	b = bytes.Clone(b) // the write can outlast this call
	return untilSignal(s.ctx, lastWords, func() (int, error) { return s.to.Write(b) })
}

// rawStream returns the file behind a command's output.
func rawStream(w io.Writer) io.Writer {
	if s, ok := w.(stream); ok {
		return s.raw
	}
	return w
}

// surviveBrokenPipes lets a write to a pipe without a reader fail. Otherwise it ends the process.
// Unlike signal.Ignore, this does not reach the children.
func surviveBrokenPipes() { signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) }

// changing marks a command that changes something. Its exit code tells what became of the change,
// so an output that cannot be written is only a warning.
func changing(cmd *cobra.Command) *cobra.Command {
	cmd.PreRun = func(cmd *cobra.Command, _ []string) {
		surviveBrokenPipes()
		cmd.SetOut(&forgiving{out: cmd.OutOrStdout(), stderr: cmd.ErrOrStderr()})
	}
	return cmd
}

// forgiving turns the first error of out into a warning, and drops all later output.
type forgiving struct {
	out, stderr io.Writer
	failed      bool
}

func (f *forgiving) Write(b []byte) (int, error) {
	if !f.failed {
		if _, err := f.out.Write(b); err != nil {
			f.failed = true
			warn(f.stderr, "cannot print the result: %v; the exit code tells what was done", err)
		}
	}
	return len(b), nil
}
