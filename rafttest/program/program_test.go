package program_test

import (
	"context"
	"encoding/json"
	"fmt"
	"iter"
	"os"
	"runtime"
	"runtime/debug"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/internal/published"
	raft "raftkv/part1-election"
	"raftkv/rafttest"
	"raftkv/rafttest/part1"
	"raftkv/rafttest/program"
)

// The test binary is also the program: with an argument, it is a server.
func TestMain(m *testing.M) {
	if behave, ok := programs[os.Args[len(os.Args)-1]]; ok {
		behave()
		os.Exit(0)
	}
	published.Main(m)
}

var programs = map[string]func(){
	"right": func() { serve(part1.NewNode) },
	"prints": func() {
		serve(func(id raft.ServerID, peers []raft.ServerID, disk *struct{}) (part1.Node, rafttest.Effects) {
			fmt.Println(`{"status":{"state":"leader","term":9}}`) // is no answer
			return part1.NewNode(id, peers, disk)
		})
	},
	"talks":            answering(talks),
	"saves the same":   answering(savesTheSame),
	"saves null":       answering(savesNull),
	"saves a counter":  answering(savesACounter),
	"prints to stdout": func() { fmt.Println("my own line"); serve(part1.NewNode) },
	"writes nonsense":  func() { program.Loop(func([]byte) any { return "ok" }) },
	"writes too much":  func() { program.Loop(func([]byte) any { return strings.Repeat("x", 1<<17) }) },
	"panics":           func() { program.Loop(func([]byte) any { panic("write me: RV-1") }) },
	"exits":            func() { os.Exit(3) },
	"loops": func() {
		for {
		}
	},
	"locks twice":          func() { program.Loop(locksTwice) },
	"loops in a step":      func() { program.Loop(loopsAndCalls) },
	"loops in an iterator": func() { program.Loop(pullsForever) },
	"recurses":             func() { debug.SetMaxStack(1 << 20); program.Loop(recurses) },
	"is slow": func() {
		serve(func(id raft.ServerID, peers []raft.ServerID, disk *struct{}) (part1.Node, rafttest.Effects) {
			time.Sleep(300 * time.Millisecond)
			return part1.NewNode(id, peers, disk)
		})
	},
	"sleeps": func() { <-time.After(time.Hour) },
	"eats": func() {
		var eaten [][]byte
		for {
			eaten = append(eaten, []byte(strings.Repeat("x", 16<<20)))
		}
	},
	"sends to nobody": func() {
		program.Loop(func([]byte) any { return program.Answer{Send: []program.Message{{To: 9}}} })
	},
	"has a snapshot of nothing": func() {
		program.Loop(func([]byte) any {
			return program.Answer{Status: &program.Status{State: "follower"}, Snapshot: &program.Entry{Index: 2, Term: 1}}
		})
	},
	"answers without end": func() {
		program.Loop(func(line []byte) any {
			return program.Answer{Send: []program.Message{{To: 1, Message: json.RawMessage("1")}}}
		})
	},
	"writes a file": func() {
		program.Loop(func([]byte) any {
			file, err := os.CreateTemp("", "raftkv-")
			if err == nil {
				defer os.Remove(file.Name())
				_, err = file.WriteString("text")
			}
			panic(err)
		})
	},
}

func serve(start rafttest.Start[raft.ServerID, struct{}, part1.Node]) {
	program.Serve(start, program.FormatOf[struct{}](
		[]raft.Body{raft.RequestVoteArgs{}, raft.RequestVoteReply{}, raft.AppendEntriesArgs{}, raft.AppendEntriesReply{}},
		func(m raft.Message) raft.Body { return m.Body },
		func(from, to int, body raft.Body) raft.Message {
			return raft.Message{From: raft.ServerID(from), To: raft.ServerID(to), Body: body}
		},
	))
}

// tb takes the failure of a cluster.
type tb struct {
	testing.TB
	failure string
}

func (t *tb) Fatalf(format string, args ...any) {
	t.failure, _, _ = strings.Cut(fmt.Sprintf(format, args...), "\n")
	runtime.Goexit()
}

// elect starts three servers of a program and returns why they do not elect a leader.
func elect(t *testing.T, behaviour string, l program.Limits) string {
	self, err := os.Executable()
	require.NoError(t, err)
	p := program.Program{Args: []string{self, behaviour}, Limits: l}
	defer p.Close()
	result := &tb{TB: t}
	done := make(chan struct{})
	go func() {
		defer close(done)
		rafttest.New(result, 3, p.Start).CheckSingleLeader()
	}()
	<-done
	return result.failure
}

// A program can do what it wants. The cluster says what it did, in the end.
func TestPrograms(t *testing.T) {
	limits := program.DefaultLimits()
	limits.Output, limits.Events = 64<<10, 200
	slow, small := limits, limits
	slow.Answer = 200 * time.Millisecond
	small.CPU, small.Memory = time.Second, 128<<20
	for _, c := range []struct {
		behaviour string
		limits    program.Limits
		want      string
	}{
		{"right", limits, ""},
		{"prints", limits, ""}, // what it prints is not an answer
		{"writes nonsense", limits, `server 1 answers "\"ok\"", which is no answer`},
		{"prints to stdout", limits, `server 1 answers "my own line", which is not JSON; write your own prints to the standard error`},
		{"writes too much", limits, "server 1 writes an answer of more than 64 kB"},
		{"panics", limits, "server 1 has panicked: write me: RV-1"},
		{"exits", limits, "server 1 has ended (exit status 3)"},
		{"sleeps", slow, "server 1 does not answer: does a step never return? Or does it not flush its output"},
		{"sends to nobody", limits, "server 1 sends a message to server 9; there are 1 to 3"},
		{"has a snapshot of nothing", limits, "the snapshot of server 1 covers entry 1, which no server has applied"},
		{"answers without end", limits, "server 1 gets more than 200 events: do the servers answer messages with messages, without end?"},
	} {
		failure := elect(t, c.behaviour, c.limits)
		require.Contains(t, failure, c.want, c.behaviour)
		require.Equal(t, c.want == "", failure == "", "%s: %s", c.behaviour, failure)
	}
	if runtime.GOOS == "linux" {
		// Unlike a lab's program, this binary can use cgo, and then each thread's stack takes megabytes of
		// the limit. With one processor, it is the heap that runs out, however many cores the machine has.
		t.Setenv("GOMAXPROCS", "1")
		require.Contains(t, elect(t, "loops", small), "server 1 does not answer: does a step never return?")
		require.Contains(t, elect(t, "eats", small), "server 1 needs more than 128 MB of memory")
		require.Contains(t, elect(t, "writes a file", limits), "file too large")
	}
}

func locksTwice([]byte) any {
	var mu sync.Mutex
	for {
		mu.Lock()
	}
}

func loopsAndCalls(line []byte) any {
	for {
		fmt.Println(strings.ToUpper(string(line)))
	}
}

func pullsForever(line []byte) any {
	next, _ := iter.Pull(func(func(int) bool) { loopsAndCalls(line) })
	next()
	return nil
}

func recurses(line []byte) any {
	if line == nil {
		return nil
	}
	return []any{recurses(line)}
}

func TestACancelledContextIsNoTimeout(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	p := &program.Program{Args: []string{os.Args[0], "loops"}, Context: ctx}
	defer p.Close()
	process := p.Run()
	cancel()
	require.PanicsWithValue(t, rafttest.Failure("was stopped: context canceled"), func() { process.Ask(1, new(int)) })
	require.False(t, p.TimedOut())
}
