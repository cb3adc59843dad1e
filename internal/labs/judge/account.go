package judge

import (
	"fmt"
	"slices"
	"strings"

	"raftkv/internal/parttest"
)

// Account explains a failure. A check builds one with a chain of calls:
//
//	given("x is %q", "1").
//		when(`CAS(x, compare "1", value "3") is applied`).
//		got("x is %q", x).
//		want(`x is "3"`)
//
// Each call returns a different type, and the assertions accept only the last one, so a check that leaves out what
// happened, what it got or what it wanted does not compile.
type Account struct {
	Given string `json:"given,omitempty"` // the situation
	When  string `json:"when,omitempty"`  // the event
	Got   string `json:"got,omitempty"`
	Want  string `json:"want,omitempty"`
	Tip   string `json:"tip,omitempty"` // a likely cause
}

// Detail is one labelled line of a failure. Its text is safe to print.
type Detail struct{ Label, Text string }

// Details returns the lines that a report shows below the broken rule.
func (a Account) Details() []Detail {
	all := []Detail{{"given", a.Given}, {"when", a.When}, {"got", a.Got}, {"want", a.Want}, {"tip", a.Tip}}
	return slices.DeleteFunc(all, func(d Detail) bool { return d.Text == "" })
}

// join returns the details as one text, each with its label.
func (a Account) join(separator string) string {
	var lines []string
	for _, d := range a.Details() {
		lines = append(lines, d.Label+": "+d.Text)
	}
	return strings.Join(lines, separator)
}

// printable escapes and shortens the texts, which can contain a student's strings.
func (a Account) printable() Account {
	for _, text := range []*string{&a.Given, &a.When, &a.Got, &a.Want, &a.Tip} {
		*text = parttest.Printable(parttest.Signed(*text), longestMessage)
	}
	return a
}

// phrase is a text that is formatted only if its assertion fails. The walks make millions of assertions.
type phrase struct {
	format string
	args   []any
}

func phrasef(format string, args ...any) phrase {
	if false {
		_ = fmt.Sprintf(format, args...) // the documented way to make go vet check the callers' formats
	}
	return phrase{format, args}
}

func (p phrase) String() string { return fmt.Sprintf(p.format, p.args...) }

// The stages of an Account while a check builds it.
type (
	setting  struct{ situation phrase }
	occasion struct{ situation, event phrase }
	outcome  struct {
		occasion occasion
		actual   phrase
	}
	expectation struct {
		occasion occasion
		mismatch mismatch
		cause    string
		hints    origin
	}
)

func given(format string, args ...any) setting { return setting{phrasef(format, args...)} }

// when begins an account that needs no situation.
func when(format string, args ...any) occasion { return setting{}.when(format, args...) }

func (s setting) when(format string, args ...any) occasion {
	return occasion{s.situation, phrasef(format, args...)}
}

func (o occasion) got(format string, args ...any) outcome {
	return outcome{o, phrasef(format, args...)}
}

func (o outcome) want(format string, args ...any) expectation {
	return o.occasion.compare(&mismatch{got: o.actual, want: phrasef(format, args...)})
}

// compare replaces got and want in an assertion that has several conditions. It reports only the first mismatch,
// so that the student sees the one value that is wrong.
func (o occasion) compare(first *mismatch, others ...*mismatch) expectation {
	for i := 0; first == nil && i < len(others); i++ {
		first = others[i]
	}
	if first == nil {
		return expectation{occasion: o}
	}
	return expectation{occasion: o, mismatch: *first}
}

// tip adds a likely cause.
func (e expectation) tip(cause string) expectation {
	e.cause = cause
	return e
}

// explainedIn names the check whose hints explain a failure, for a rule that the running check's hints do not cover.
func (e expectation) explainedIn(part, id string) expectation {
	e.hints = origin{part, id}
	return e
}

func (e expectation) account() Account {
	return Account{e.occasion.situation.String(), e.occasion.event.String(), e.mismatch.got.String(), e.mismatch.want.String(), e.cause}
}
