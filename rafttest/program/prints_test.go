package program_test

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/rafttest/program"
)

// answering returns a program that computes its answer from the kind and the number of each event.
func answering(answer func(event string, n int) string) func() {
	return func() {
		n := 0
		program.Loop(func(line []byte) any {
			var e program.Event
			if err := json.Unmarshal(line, &e); err != nil {
				panic(err)
			}
			n++
			return json.RawMessage(answer(e.Kind, n))
		})
	}
}

// programOf returns one of the programs of TestMain.
func programOf(t *testing.T, behaviour string) *program.Program {
	t.Helper()
	self, err := os.Executable()
	require.NoError(t, err)
	p := &program.Program{Args: []string{self, behaviour}}
	t.Cleanup(p.Close)
	return p
}

func talks(event string, _ int) string {
	switch event {
	case program.Started:
		fmt.Print("no newline")
	case program.ElectionTimeout:
		fmt.Print(strings.Repeat("line\n", 100_000), strings.Repeat("x", 1<<20))
	default:
		println("last words")
		panic("the end")
	}
	return "{}"
}

func TestPrintsBelongToTheirStep(t *testing.T) {
	p := programOf(t, "talks")
	p.Start(1, nil, new(program.Disk))
	require.Empty(t, p.Prints())

	p.KeepPrints = true
	node, _ := p.Start(2, nil, new(program.Disk))
	node.UseClock(func() time.Duration { return time.Second })
	const prefix = "  1.000 s    server 2 prints | "
	require.Equal(t, []string{prefix + "no newline"}, p.Prints())

	node.ElectionTimeout()
	lines := p.Prints()
	require.Len(t, lines, 51)
	require.Equal(t, prefix+"(99951 earlier lines of this step are left out)", lines[0])
	require.Equal(t, prefix+strings.Repeat("x", 2048)+"…", lines[50])

	defer func() {
		require.Regexp(t, `has panicked: the end \(program/prints_test\.go:\d+\)`, recover())
		require.Equal(t, []string{prefix + "last words"}, p.Prints())
	}()
	node.HeartbeatTimeout()
}
