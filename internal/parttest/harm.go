package parttest

import "strings"

// A mistake does harm if it can lose a write, repeat a write, or give a client a wrong answer. The labs
// show that to students and teachers, so a failure says by its type whether it has seen harm.

// Harm is the value with which a node panics if it has seen harm. It is a string because it must reach the judge
// through the panic message of a student's process. Use [NewHarm] to make one.
type Harm string

// ConfigurationAtItsIndex is a rule that part 8's adapter enforces. It has a name because the judge must tell it from
// the adapter's other rules.
const ConfigurationAtItsIndex = "Configurations: the configuration in use must be the one at configurationIndex (CONF-1)"

// harmSeparator separates the parts of a Harm. They quote a student's strings, so they cannot contain it.
const harmSeparator = "\t"

// NewHarm combines a broken rule, what the server did, and what it should have done. The server is the subject of
// did, as in "sends a message before it has saved".
func NewHarm(rule, did, want string) Harm {
	return Harm(rule + harmSeparator + did + harmSeparator + want)
}

// Of returns the failure of the server that has panicked with h.
func (h Harm) Of(server string) Verdict {
	rule, rest, _ := strings.Cut(string(h), harmSeparator)
	did, want, _ := strings.Cut(rest, harmSeparator)
	v := Verdict{Harm: true, Unfinished: true, Rule: rule, Got: server + " " + did, Want: want}
	v.Problem = v.Lines()
	return v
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

	// BriefGot and BriefWant have only an excerpt of each long value, for a judge that has no room for the whole.
	// They can be empty.
	BriefGot, BriefWant string

	Given, When string // the cluster with its faults, and what was happening

	// If the failure happened while a server was handling a message, these identify the two.
	Receiver int
	Message  any
}

// Lines returns Rule, Got and Want, each on a line of its own.
func (v Verdict) Lines() string { return v.Rule + "\n\tgot:  " + v.Got + "\n\twant: " + v.Want }
