package judge

import (
	"bytes"
	"fmt"
	"io"
	"runtime"
	"strings"

	"raftkv/internal/labs/kvwire"
	"raftkv/rafttest"
	"raftkv/rafttest/program"
)

// T is one run of a check. It is the rafttest.TB of the clusters that the check starts.
type T struct {
	part        string
	seed        uint64
	laterSeed   bool      // the check has already run with another seed
	origin      origin    // the check that is being repeated, or whose hints explain the failure; zero for this check
	earlier     func(*T)  // see earlierLabs
	clients     int64     // how many ClientIDs T.identify has given out
	trace       io.Writer // nil if nothing is traced
	args        []string  // the program, without what T.arguments adds
	program     program.Program
	forgets     bool   // the program saves nothing
	logless     bool   // the program has no log
	hasMembers  bool   // the program can change its voters
	withService bool   // the program runs its key/value service
	step        string // what a single server is doing

	recorded bool       // the run is recorded, see Record
	scene    *recording // the latest in which something has happened; nil unless the run is recorded

	failed          bool
	property, event string // what is broken, and the first wrong event
	eventIsStep     bool   // event only repeats the last step of a cluster
	tooCautious     bool   // see wantBoth
}

func (t *T) Helper()      {}
func (t *T) Name() string { return "check" }

// Logf prints a line of the trace, if the trace is switched on. A remark about a single server
// also goes into the recording.
func (t *T) Logf(format string, args ...any) {
	if t.scene != nil {
		t.scene.remark(fmt.Sprintf(format, args...))
	}
	if t.trace != nil {
		fmt.Fprintf(t.trace, format+"\n", args...)
		t.showPrints()
	}
}

// aside runs a part of a check with servers of its own. The trace shows that part only if it fails,
// because it would otherwise bury the failure under thousands of lines.
func (t *T) aside(part func()) {
	var lines bytes.Buffer
	if trace := t.trace; trace != nil {
		t.trace = &lines
		defer func() {
			t.trace = trace
			fmt.Fprint(trace, &lines)
		}()
	}
	t.arguments(false)
	part()
	t.showPrints()
	t.program.Close()
	t.arguments(false)
	lines.Reset()
}

// showPrints adds to the trace what the program has printed since the last call.
func (t *T) showPrints() {
	if t.trace == nil {
		return // a recording takes the prints itself
	}
	for _, line := range t.program.Prints() {
		fmt.Fprintln(t.trace, line)
	}
}

// Fatalf ends the run. rafttest calls it when a rule is broken, with a sentence and the
// last steps.
func (t *T) Fatalf(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	property, rest, _ := strings.Cut(text, "\n\nThe last steps:\n")
	steps, _, _ := strings.Cut(rest, "\n\n")
	lines := strings.Split(strings.TrimRight(steps, "\n"), "\n")
	t.eventIsStep = true
	t.fail(named(property), strings.TrimSpace(lines[len(lines)-1]))
}

// Want ends the run if ok is false. property says which rule is broken. The other arguments
// say what happened.
func (t *T) Want(ok bool, property, format string, args ...any) {
	if !ok {
		t.fail(property, fmt.Sprintf(format, args...))
	}
}

func (t *T) fail(property, event string) {
	t.failed, t.property, t.event = true, property, event
	runtime.Goexit()
}

// recover turns the failure of a single server into the result of the run.
func (t *T) recover() {
	switch broken := recover().(type) {
	case nil:
	case rafttest.Failure:
		t.failed, t.property, t.event = true, named("server 1 "+string(broken)), t.step
	default:
		panic(broken)
	}
}

// Cluster starts n servers.
func (t *T) Cluster(n int) *rafttest.Cluster {
	if t.forgets {
		return rafttest.NewSeed(t, t.seed, n, func(id uint64, peers []uint64, _ *struct{}) (*program.Node, rafttest.Effects) {
			return t.program.Start(id, peers, new(program.Disk))
		})
	}
	if t.part == Any { // such a Raft chooses when it saves
		return rafttest.NewSeed(t, t.seed, n, t.program.Start)
	}
	return rafttest.NewSeed(t, t.seed, n, t.startNode)
}

// properties names what a program can do wrong. rafttest names the rules of Raft.
var properties = []struct{ says, name string }{
	{"has panicked", "No panic"},
	{"does not answer", "Termination"},
	{"without end", "Termination"},
	{"waits for ever", "Termination"},
	{"MB of memory", "Bounded memory"},
	{"more than", "Bounded work"},
	{kvwire.ChangedBytes, "State machine safety"},
	{unsavedAnswer, "Durability"},
	{"after it was sent", "Sent messages do not change"},
}

const toBeWritten = "To be written: "

func named(sentence string) string {
	if _, hole, ok := strings.Cut(sentence, "has panicked: write me: "); ok {
		return toBeWritten + hole
	}
	if _, change, ok := strings.Cut(sentence, `has panicked: parttest.Changed("`); ok {
		change, _, _ = strings.Cut(change, `") (`)
		return "Durability: bytes that were handed over stay unchanged: " + change
	}
	for _, p := range properties {
		if strings.Contains(sentence, p.says) && !strings.HasPrefix(sentence, "Termination: ") {
			return p.name + ": " + sentence
		}
	}
	return sentence
}
