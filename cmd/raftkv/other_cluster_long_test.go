//go:build long && unix

package main

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/api"
)

// Each command is halfway through its work when an empty cluster takes the place of its own.
func TestSystemRunningCommandsStopAtAnotherCluster(t *testing.T) {
	t.Parallel()
	f, link := newFleet(t, 1), new(lossyLink)
	advertise := link.beginBehind(f, 1)
	f.must("put", "k", "old")
	input, feed := io.Pipe()
	defer feed.Close()
	start := func(args string) (*lockedBuffer, <-chan int) {
		output, code := new(lockedBuffer), make(chan int, 1)
		go func() { code <- run(t.Context(), f.withFlags(strings.Fields(args)), input, output, output) }()
		return output, code
	}
	records := func(from, to int) string {
		var lines strings.Builder
		for i := from; i < to; i++ {
			fmt.Fprintf(&lines, `{"Key":"imported/%d","Value":"v"}`+"\n", i)
		}
		return lines.String()
	}
	awaitKeys := func(prefix string) {
		f.eventually("keys under "+prefix, func() bool { return f.must("scan", prefix, "--count") != "0\n" })
	}

	watch, watchCode := start("watch k")
	f.eventually("the first state", func() bool { return strings.Contains(watch.String(), "old") })
	imported, importCode := start("import")
	_, err := io.WriteString(feed, records(0, 2000))
	require.NoError(t, err)
	awaitKeys("imported/")
	link.losing.Store(true)
	add, addCode := start("add n 1")
	f.eventually("the add waits", func() bool { return strings.Contains(add.String(), "Ctrl-C leaves the write pending") })
	link.losing.Store(false)
	require.Equal(t, api.ExitOK, <-addCode, add.String())
	require.Equal(t, "1\n", f.must("get", "n"))

	bench, benchCode := start("bench --clients 1 --rate 50 --duration 1h")
	awaitKeys("bench")
	link.losing.Store(true)
	add, addCode = start("add n 1")
	f.eventually("the add is applied", func() bool { return f.must("get", "n") == "2\n" })
	f.kill(1)
	f.wipe(1)
	link.losing.Store(false)
	f.start(1, append(advertise(1), "--cluster", f.members(1))...)
	go func() { _, _ = io.WriteString(feed, records(2000, 5000)) }() // import stops reading

	for _, c := range []struct {
		output *lockedBuffer
		code   <-chan int
		want   int
		advice string
	}{
		{watch, watchCode, api.ExitUnavailable, "run the command again"},
		{imported, importCode, api.ExitUnknown, "again from the beginning"},
		{bench, benchCode, api.ExitUnknown, "run the command again"},
		{add, addCode, api.ExitUnknown, "read the key"},
	} {
		f.eventually("the command ends", func() bool { return len(c.code) > 0 })
		require.Equal(t, c.want, <-c.code, c.output.String())
		lines := strings.Split(strings.TrimSpace(c.output.String()), "\n")
		require.Regexp(t, `belongs to cluster \w+, but this client uses cluster \w+\)?; [^;]*`+c.advice, lines[len(lines)-1])
	}
	require.Equal(t, "0\n", f.must("scan", "--count"), "no command has written to the other cluster")
	f.refuses(api.ExitAbsent, "the write cannot be resumed, so read its key", "session", "resume")
}
