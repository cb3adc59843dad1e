package judge

import (
	"fmt"
	"slices"
	"strings"

	"raftkv/internal/labs/kvwire"
	"raftkv/rafttest"
)

// Package rafttest and the programs of the labs report a failure only as a sentence. This file reads those
// sentences.

// clusterHarms has the names of the rules of a cluster whose violation does harm.
var clusterHarms = []string{
	"Election safety", "One vote a term", "Terms never fall", "Leader completeness", "Log matching", "Commit rule",
	"Committed stays committed", "State machine safety", "Durability", "Results", "Exactly once", "Linearizability",
}

// serverHarms has the failures of a program that do harm, with the names of their rules.
var serverHarms = []struct{ says, rule string }{
	{kvwire.ChangedBytes, "State machine safety"},
	{unsavedAnswer, "Durability"},
	{"after it was sent", "Sent messages do not change"},
	{"(CONF-1)", "Configurations"},
	{"delivers a snapshot up to entry", "State machine safety"},
}

// Fatalf ends the run. rafttest calls it when a rule is broken, with a sentence and the last steps.
func (t *T) Fatalf(format string, args ...any) {
	problem, rest, _ := strings.Cut(fmt.Sprintf(format, args...), "\n\nThe last steps:\n")
	steps, _, _ := strings.Cut(rest, "\n\n")
	lines := strings.Split(strings.TrimRight(steps, "\n"), "\n")
	rule, _, _ := strings.Cut(problem, ": ")
	harm, unfinished := slices.Contains(clusterHarms, rule), strings.HasPrefix(problem, "server ")
	if unfinished {
		problem, harm = named(problem)
	}
	t.clusterFailed(problem, strings.TrimSpace(lines[len(lines)-1]), harm, unfinished)
}

// serverFailure describes the value with which a call of a single server has panicked.
func serverFailure(broken any) (problem string, harm bool) {
	failure, ok := broken.(rafttest.Failure)
	if !ok {
		panic(broken)
	}
	return named("server 1 " + string(failure))
}

func named(sentence string) (problem string, harm bool) {
	if server, change, ok := strings.Cut(sentence, ` has panicked: parttest.Changed("`); ok {
		change, _, _ = strings.Cut(change, `") (`)
		return "Durability: bytes that were handed over stay unchanged: on " + server + ", " + change, true
	}
	for _, h := range serverHarms {
		if strings.Contains(sentence, h.says) {
			return h.rule + ": " + sentence, true
		}
	}
	return sentence, false
}
