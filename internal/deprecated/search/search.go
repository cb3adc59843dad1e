// Package search is a model checker: it visits every state that a small cluster can reach, with any
// order of timeouts, message deliveries and crashes. It runs the real core of package raft, not a
// model of it.
//
// The network is a set of messages, and delivery does not remove a message from the set. A message
// that was sent can arrive at any time, any number of times, or never. So loss, duplication, delay
// and reordering need no steps of their own.
//
// The core is deterministic: the same server state and the same event always give the same next state
// and the same messages. So the search runs each such pair once and caches the outcome. A state of
// the cluster is then only a few small numbers and a set.
//
// Reading order: search.go (the bounds, the loop), cluster.go (one step of the cluster), step.go (one
// step of a server), messages.go, check.go (the properties), visited.go (which states can be skipped)
// and spent.go (which messages can be dropped). Each reduction is explained where the code applies
// it, with the reason why it misses no violation.
//
// Only the hidden command `raftlab search` uses this package.
package search

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"raftkv/raft"
)

// The largest bounds that the fixed sizes in this package allow.
const (
	maxNodes = 5
	maxTerm  = 7
	maxIndex = 12
)

// Config bounds a search.
type Config struct {
	Nodes   int       // 1 to 5; zero means 3
	Terms   raft.Term // no election begins beyond this term; 1 to 7, zero means 3
	Entries int       // the total number of client commands, not counting the leaders' empty entries
	Crashes int       // the total number of crashes, each with an immediate restart

	// Prune drops messages whose term is below their receiver's term. That makes the search small
	// enough to finish, but it cannot find bugs in the handling of such messages.
	Prune bool

	// If Single is true, every message carries at most one entry. Otherwise a message carries all
	// entries that its receiver lacks, so older entries always arrive together with the leader's
	// empty entry.
	Single bool

	// MaxStates and MaxDepth stop a search after this many states or steps. Zero means 4 million
	// states, which take about 3 GB, and no limit on the depth.
	MaxStates, MaxDepth int

	Progress func(Report) // called now and then; may be nil
}

// Report tells what a search has seen.
type Report struct {
	States   int  // states of the cluster that the search has visited
	Clusters int  // distinct combinations of server states among those states, ignoring the messages
	Servers  int  // distinct states of a server
	Messages int  // distinct messages
	Steps    int  // distinct pairs of server state and event: steps of the core
	Depth    int  // the number of steps in the longest path that the search has followed
	Complete bool // true if the search has covered everything within the bounds Nodes, Terms, Entries and Crashes
	Deposed  int  // states with two leaders, of different terms
	Commits  int  // states in which something was applied
}

// Violation is a property that does not hold, and the steps that lead to the state in which it fails.
type Violation struct {
	Property string
	Path     []string // a line per step
	Shortest bool     // there is no shorter path to a violation
}

func (v *Violation) Error() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s, after %d steps", v.Property, len(v.Path))
	if !v.Shortest {
		b.WriteString(" (a shorter path may exist)")
	}
	for i, step := range v.Path {
		fmt.Fprintf(&b, "\n%3d  %s", i+1, step)
	}
	return b.String()
}

// Run searches within the bounds, in the caller's goroutine. It returns a *Violation if a property
// fails, and another error if the bounds are invalid.
//
// A search that is expected to finish goes depth first. It takes the states with the most messages
// first, because such a state makes the states with the same servers and a subset of its messages
// superfluous. A search that is expected to stop early (with MaxDepth, or with MaxStates and
// without Prune) goes breadth first. If a depth-first search finds a violation, a second,
// breadth-first search looks for the shortest path to a violation.
func Run(config Config) (Report, error) { return run(config, newModule) }

func run(config Config, start newModuleFunc) (Report, error) {
	if config.Nodes == 0 {
		config.Nodes = 3
	}
	if config.Terms == 0 {
		config.Terms = 3
	}
	deep := config.MaxDepth == 0 && (config.Prune || config.MaxStates == 0)
	if config.MaxStates == 0 {
		config.MaxStates = 4_000_000
	}
	switch {
	case config.Nodes < 1 || config.Nodes > maxNodes:
		return Report{}, fmt.Errorf("search: %d nodes; 1 to %d can be searched", config.Nodes, maxNodes)
	case config.Terms > maxTerm:
		return Report{}, fmt.Errorf("search: %d terms; at most %d can be searched", config.Terms, maxTerm)
	case config.Entries < 0 || config.Entries+int(config.Terms) > maxIndex:
		return Report{}, fmt.Errorf("search: %d entries; 0 to %d can be searched with %d terms", config.Entries, maxIndex-int(config.Terms), config.Terms)
	case config.Crashes < 0 || config.Crashes > 100:
		return Report{}, fmt.Errorf("search: %d crashes; 0 to 100 can be searched", config.Crashes)
	}
	s := newSearch(config, start)
	report, err := s.run(deep)
	var found *Violation
	if deep && errors.As(err, &found) {
		config.MaxDepth = len(found.Path)
		again := newSearch(config, start)
		rest, err := again.run(false)
		var shorter *Violation
		switch {
		case errors.As(err, &shorter):
			return report, shorter
		case rest.States < config.MaxStates:
			found.Shortest = true
		}
		return report, found
	}
	return report, err
}

type search struct {
	config    Config
	start     newModuleFunc
	renamings []renaming
	deep      bool // depth first, not breadth first
	keepSpent bool // see spent.go
	refuted   bool

	// What is known about servers and messages (step.go, messages.go).
	forms     map[string]form
	serverOf  map[form]serverID
	servers   []serverState
	outcomes  []outcome
	messageOf map[string]messageID
	messages  []message
	inboxes   []int // by receiver: how many messages to it there are
	older     []set // by term: the messages of lower terms
	pack      []byte

	// What is known about clusters (visited.go).
	visited  map[key][]seen
	nodes    []node
	frontier []state

	report Report
}

func newSearch(config Config, start newModuleFunc) *search {
	return &search{
		config:    config,
		start:     start,
		renamings: renamings(config.Nodes),
		forms:     map[string]form{},
		serverOf:  map[form]serverID{},
		outcomes:  make([]outcome, 1), // index 0 is unused, because outcomeID 0 means "not known yet"
		messageOf: map[string]messageID{},
		inboxes:   make([]int, config.Nodes),
		older:     make([]set, config.Terms+1),
	}
}

// run searches depth first or breadth first from the initial state. If a message that was dropped as
// spent turns out to have an effect, run starts again and keeps all messages.
func (s *search) run(deep bool) (Report, error) {
	s.deep = deep
	for {
		s.visited, s.nodes, s.frontier = map[key][]seen{}, nil, nil
		steps := s.report.Steps
		s.report = Report{Steps: steps}
		s.refuted = false
		complete, err := s.all()
		if !s.refuted || err != nil {
			return s.counted(complete), err
		}
		s.keepSpent = true
	}
}

func (s *search) all() (complete bool, err error) {
	first := state{}
	for i := range s.config.Nodes {
		first.servers[i] = s.startServer(raft.ServerID(i+1), raft.PersistentState{})
	}
	if err := s.visit(&first, node{parent: -1}); err != nil {
		return false, err
	}
	next := 0 // in a breadth-first search the frontier is a queue, and this is the index of its head
	for done := 1; next < len(s.frontier) && !s.refuted; done++ {
		var now state
		if s.deep {
			last := len(s.frontier) - 1
			now, s.frontier = s.frontier[last], s.frontier[:last]
			if s.nodes[now.node].covered {
				continue
			}
		} else {
			now, s.frontier[next] = s.frontier[next], state{}
			next++
		}
		if len(s.nodes) >= s.config.MaxStates || s.config.MaxDepth > 0 && int(s.nodes[now.node].depth) >= s.config.MaxDepth {
			return false, nil
		}
		before := len(s.frontier)
		if err := s.expand(&now); err != nil {
			return false, err
		}
		if s.deep {
			slices.SortFunc(s.frontier[before:], func(a, b state) int { return a.messages.len() - b.messages.len() })
		}
		if s.config.Progress != nil && done%100_000 == 0 {
			s.config.Progress(s.counted(false))
		}
	}
	return true, nil
}

func (s *search) counted(complete bool) Report {
	r := s.report
	r.States, r.Clusters, r.Servers, r.Messages, r.Complete = len(s.nodes), len(s.visited), len(s.servers), len(s.messageOf), complete
	return r
}
