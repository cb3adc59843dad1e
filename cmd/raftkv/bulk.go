package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"raftkv/api"
	"raftkv/kvclient"
)

// bulkWrites counts what the writes of import or delete --prefix have done so far.
type bulkWrites struct {
	applied   int
	uncertain bool // the outcome of at least one write is unknown
}

// count records the result of a write, and reports whether the write was applied.
func (b *bulkWrites) count(result kvclient.BatchResult) bool {
	if result.Err == nil || errors.Is(result.Err, kvclient.ErrDuplicate) {
		b.applied++
		return true
	}
	if _, open := errors.AsType[*kvclient.UnknownError](result.Err); open {
		b.uncertain = true
	}
	return false
}

// stopped returns the failure of a command that has ended with err, or nil if err is nil. The exit codes 1
// and 4 promise that nothing was done, so the code is 5 as soon as a write was or may have been applied.
// done is the verb for the message, such as "deleted".
func (b *bulkWrites) stopped(done string, err error) error {
	if err == nil {
		return nil
	}
	_, gaveUp := errors.AsType[*kvclient.GaveUpError](err)
	gaveUp = gaveUp || errors.Is(err, errInterrupted) || errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded)
	status, answered := errors.AsType[*kvclient.StatusError](err)
	ready, isReady := errors.AsType[*failure](err)
	temporary := gaveUp || answered && !isInvalid(status) || isReady && ready.code == api.ExitUnavailable
	switch {
	case b.uncertain || b.applied > 0:
		count, next := keysText(b.applied), "fix that, then repeat the command to finish"
		if b.uncertain && b.applied == 0 {
			count = "an unknown number of keys"
		} else if b.uncertain {
			count = "at least " + count
		}
		switch {
		case errors.Is(err, kvclient.ErrOtherCluster):
			next = otherClusterAdvice
		case timedOut(err):
			next = "repeat the command to finish, " + timeoutAdvice(err)
		case temporary && !isFull(err):
			next = "repeat the command to finish"
		}
		// A server's "nothing was done" is about one request, and would be read as being about the command.
		why := strings.ReplaceAll(message("%s", err), "nothing was done", "this request did nothing")
		return unknown("stopped halfway, with %s %s: %s; %s", count, done, why, next)
	case errors.Is(err, kvclient.ErrOtherCluster):
		return unavailable("nothing was %s (%s); %s", done, err, otherClusterAdvice)
	case timedOut(err):
		return unavailable("nothing was %s (%s); try again later, %s", done, err, timeoutAdvice(err))
	case temporary:
		return unavailable("nothing was %s (%s); %s", done, err, tryLater)
	}
	return refused("nothing was %s: %s", done, err)
}

// isFull reports whether a write was refused for lack of memory or disk space.
func isFull(err error) bool {
	status, ok := errors.AsType[*kvclient.StatusError](err)
	return ok && status.Status == api.StatusDiskFull
}

func keysText(n int) string {
	if n == 1 {
		return "1 key"
	}
	return fmt.Sprintf("%d keys", n)
}

// printNumber prints a result that is one number. simple is its line in the default format.
func (f *clientFlags) printNumber(out io.Writer, name string, n uint64, simple string) error {
	switch f.format {
	case formatJSON:
		return printJSON(out, map[string]uint64{name: n})
	case formatTable:
		return printTable(out, []any{strings.ToUpper(name)}, []any{n})
	}
	_, err := fmt.Fprintln(out, simple)
	return err
}

// meter is a progress line. It shows on a terminal how many keys a command has handled, and overwrites the
// line with each update.
type meter struct {
	terminal io.Writer // nil if standard error is not a terminal
	verb     string
	shownAt  time.Time
	width    int
}

const meterInterval = 200 * time.Millisecond

func newMeter(cmd *cobra.Command, verb string) *meter {
	m := &meter{verb: verb}
	if isScreen(cmd.ErrOrStderr()) {
		m.terminal = rawStream(cmd.ErrOrStderr())
	}
	return m
}

// isScreen reports whether a stream of a command goes to a terminal.
func isScreen(w io.Writer) bool {
	_, is := printable(rawStream(w)).(screen)
	return is
}

func (m *meter) show(keys int) {
	if m.terminal == nil || time.Since(m.shownAt) < meterInterval {
		return
	}
	line := m.verb + " " + keysText(keys)
	m.shownAt, m.width = time.Now(), len(line)
	fmt.Fprintf(m.terminal, "%s\r", line)
}

func (m *meter) clear() {
	if m.width > 0 {
		fmt.Fprintf(m.terminal, "%*s\r", m.width, "")
	}
}
