package parttest

import (
	"io"
	"log"
	"runtime/debug"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func inLog()     { log.New(io.Discard, "", 0).Panicf("broken") }
func inTestify() { assert.Condition(nil, nil) }

func inGeneric[T comparable](values []T) { _ = values[0] == values[1] }

func TestLineSkipsEveryLibrary(t *testing.T) {
	for name, panics := range map[string]func(){"inLog": inLog, "inTestify": inTestify, "inGeneric": func() { inGeneric([]int{}) }} {
		func() {
			defer func() {
				require.NotNil(t, recover())
				require.Regexp(t, `^stack_test\.go:\d+, in `+name+`$`, Line(string(debug.Stack())))
			}()
			panics()
		}()
	}
}

func TestLineReadsEveryFormOfStack(t *testing.T) {
	const calls = "raftkv/part1-election.(*ConsensusModule).assertf(0x1, {0x2, 0x3})\n\t/home/José Núñez/my (old) labs/raft.go:120 +0x1d\n" +
		"...12 frames elided...\n" +
		"raftkv/part1-election.(*ConsensusModule).wählen(...)\n\t/home/José Núñez/my (old) labs/die wahl.go:42\n"
	for _, head := range []string{
		"goroutine 7 [running]:\n",
		`goroutine 7 [running] {"test": "f(x)"}:` + "\n",
	} {
		require.Equal(t, "die wahl.go:42, in wählen", Line(head+calls))
	}
}

func TestHeaderOfAGoroutineWithLabels(t *testing.T) {
	for head, want := range map[string][2]string{
		`goroutine 7 [running, synctest bubble 3]:`:                     {"running", "3"},
		`goroutine 7 gp=0xc000002380 m=nil [chan receive (nil chan)]:`:  {"chan receive", ""},
		`goroutine 7 [sleep (durable), 2 minutes, synctest bubble 13]:`: {"sleep", "13"},
		`goroutine 7 [select, synctest bubble 13] {"server": "1"}:`:     {"select", "13"},
		`goroutine 7 [running] {"test": "synctest bubble 3"}:`:          {"running", ""},
		`panic: [no header]`: {},
	} {
		state, bubble := Header(head + "\nmain.main()")
		require.Equal(t, want, [2]string{state, bubble}, head)
	}
}
