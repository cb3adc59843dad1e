package main

import (
	"bufio"
	"fmt"
	"os"
	"testing"

	"github.com/creack/pty"
	"github.com/stretchr/testify/require"

	"raftkv/internal/labs"
)

func TestOnlyTextOnATerminalHasProgressAndColour(t *testing.T) {
	shown := func(format string, open func() (r, w *os.File, err error)) string {
		r, w, err := open()
		require.NoError(t, err)
		defer r.Close()
		defer w.Close()
		s := checkFlags{format: format}.screen(plainText{w})
		s.Progress("check 1")
		s.Progress("")
		s.Result(labs.Result{Status: labs.Fail, Property: "the student's \x1b[2J"})
		fmt.Fprint(w, "$")
		text, err := bufio.NewReader(r).ReadString('$')
		require.NoError(t, err)
		require.Contains(t, text, `the student's \x1b[2J`)
		return text
	}
	t.Setenv("NO_COLOR", "")
	t.Setenv("TERM", "xterm")
	require.Regexp(t, `^\rcheck 1 +\r\r +\r\x1b\[31m  FAIL`, shown("text", pty.Open))
	require.Regexp(t, `^  FAIL`, shown("text", os.Pipe))
	require.Regexp(t, `^  FAIL`, shown("json", pty.Open))
	for _, kind := range []string{"dumb", ""} {
		t.Setenv("TERM", kind)
		require.NotContains(t, shown("text", pty.Open), "\x1b")
	}
	t.Setenv("TERM", "xterm")
	t.Setenv("NO_COLOR", "1")
	require.NotContains(t, shown("text", pty.Open), "\x1b")
}
