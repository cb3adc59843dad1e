package parttest

import "strings"

// A mistake does harm if it can lose a write, repeat a write, or give a client a wrong answer. The labs
// show that to students and teachers, so a failure says by its type whether it has seen harm.

// Harmful is a value with which a node panics if it has seen harm.
type Harmful interface {
	// Of returns the failure as a sentence about a server.
	Of(server string) string
}

// Harm is like a rafttest.Failure, but [Harmful]. It has the form "Rule: what the server has done".
type Harm string

// Of makes Harm a [Harmful].
func (h Harm) Of(server string) string {
	return strings.Replace(string(h), ": ", ": "+server+" ", 1)
}

// Of makes Changed a [Harmful].
func (c Changed) Of(server string) string {
	return "Durability: bytes that were handed over stay unchanged: on " + server + ", " + string(c)
}

// Judge is a rafttest.TB that gets the failure of a cluster as a [Verdict], and not as a text.
type Judge interface {
	// Broken ends the test, as Fatalf does.
	Broken(Verdict)
}

// Verdict is the failure of a cluster.
type Verdict struct {
	Problem    string // the whole failure, as go test prints it
	Harm       bool
	Unfinished bool // a server has failed in the middle of its step

	// Rule, Got and Want are the parts of Problem. They are empty if it is a single sentence, such as a panic.
	Rule, Got, Want string

	Given, When string // the cluster with its faults, and what was happening

	// If the failure happened while a server was handling a message, these identify the two.
	Receiver int
	Message  any
}
