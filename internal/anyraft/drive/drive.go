// Package drive is the program that package anyraft compiles with someone's Raft. It runs clusters
// of that Raft in virtual time. It imports only the standard library, so it compiles without a
// network, and beside any version of any module.
//
// There are three types for the caller: a [Job] names a [Story] and its seeds, and a [Result]
// says how they went. Each [Event] goes to a file before the Raft sees it, so a panic loses none.
//
//	drive.go    Main, Job, Result
//	styles.go   how each style of Raft is started and asked
//	fit.go      what can differ from a style, and what is a limit
//	server.go   one server, with a clock of its own
//	network.go  calls, and what the network does to them
//	cluster.go  virtual time, and the verbs of the stories
//	rules.go    what must hold after each step
//	inside.go   the search for the log and the vote, and the story that tries them out
//	stories.go  the other stories
//	stale.go    those about an earlier term or an old snapshot
//	runtime.go  the watchdog, and what keeps repeated runs alike
//	journal.go  Event
//	prints.go   which server has printed what
//	picture.go  the events that only raftlab explore needs
//
// For a key/value service above the Raft:
//
//	kvserver.go   how it is started, and what its Raft hands to it
//	kventry.go    how the entries of two servers are compared
//	kvclerk.go    clerks, and the History of their calls
//	kvnetwork.go  what the network does to their requests
//	kvpause.go    pauses of its handlers, which show races
//	kvstories.go  its stories
package drive

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"sync/atomic"
	"testing"
	"time"
)

// The files of a job, in the working directory of the program.
const (
	JobFile     = "job.json"
	ResultFile  = "result.json"
	JournalFile = "journal.jsonl" // has the events of the latest seed
)

// Job is what one process does. It stops at the first seed that fails.
type Job struct {
	Story string
	Seeds []uint64
	Found Found // by the story Calm. For that story, Log and Vote are the user's names, or empty.

	Journal JournalOptions
}

// Found is what the story Calm has seen of a Raft. It decides which rules and stories apply.
type Found struct {
	Leader, Commands, Disk, Snapshots bool // work
	NoCommands                        bool // there is no method for them, or it takes none

	Log, Vote        string // paths of fields; empty if no field behaves like one
	Dummies          int    // the length of a new log
	LogAfterSnapshot bool   // the field Log also has the entries after a snapshot
	LastEntry        bool   // a request for a vote names the last entry as Start does
}

// Result is how a job went. The process writes it before each seed and at its end.
type Result struct {
	Done    bool // false if the process has died
	Seed    uint64
	Servers int // in the cluster of that seed
	Runs    int // that have passed
	Reached int // runs in which the story got the Raft into the situation that it is about
	Found   Found

	Rule, Text string // what failed; empty if nothing did
	Limit      bool   // virtual time cannot run the Raft; no rule is broken
	Goroutines string // of the server, if it hangs

	History History // of the latest seed, if there is a service
}

// process is the state of Main.
type process struct {
	t       *testing.T
	parts   Parts
	journal *journal
	result  Result

	watchdog *time.Timer
	steps    atomic.Int64
	running  atomic.Pointer[life]
}

// Main runs the job in the working directory, and ends the process.
func Main(parts Parts) {
	var job Job
	text, err := os.ReadFile(JobFile)
	must(err)
	must(json.Unmarshal(text, &job))
	stories := slices.Concat(Stories, ServiceStories)
	story := stories[slices.IndexFunc(stories, func(s Story) bool { return s.Name == job.Story })]
	run := func(t *testing.T) { // package synctest needs a test
		p := &process{t: t, parts: parts, journal: newJournal(), result: Result{Found: job.Found}}
		p.journal.JournalOptions = job.Journal
		p.quietRuntime()
		for _, seed := range job.Seeds {
			p.result.Seed, p.result.Servers = seed, story.size(seed)
			p.save()
			if story.play(newCluster(p, seed, story)) {
				p.result.Reached++
			}
			p.result.Runs++
		}
		p.exit()
	}
	testing.Main(func(string, string) (bool, error) { return true, nil }, []testing.InternalTest{{Name: job.Story, F: run}}, nil, nil)
}

func must(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, Trouble, err)
		os.Exit(1)
	}
}

// Trouble begins the last line of a process that could not read or write its files.
const Trouble = "raftlab has trouble with its files:"

func (p *process) save() {
	text, err := json.Marshal(p.result)
	must(err)
	must(os.WriteFile(ResultFile, text, 0o600))
}

func (p *process) exit() {
	p.journal.flush()
	p.result.Done = true
	p.save()
	os.Exit(0)
}
