// Package parttest runs the tests of a part so that a broken part explains itself. You need not read
// it to understand the parts.
//
// [Main] runs the tests in virtual time first, and stops at the first failure. A [Watch] ends a step
// that never returns. [Unchanged] notices if bytes change after they were handed over.
package parttest

import (
	"flag"
	"fmt"
)

// realTime matches the tests that run real servers. A failure there cannot name a rule or be replayed.
const realTime = "^(TestSystem|TestHTTP|Example)"

// Main is the TestMain of a part; m is its *testing.M. It runs the tests in virtual time up to the
// first failure, and the tests on real servers only if none has failed. If a flag such as -run selects
// tests, Main runs just those tests.
func Main(m interface{ Run() int }) {
	flag.Parse()
	defer startWatchdog()()
	selected := false
	for _, name := range []string{"run", "skip", "list", "bench", "fuzz"} {
		selected = selected || flag.Lookup("test."+name).Value.String() != ""
	}
	if selected {
		m.Run()
		return
	}
	set := func(name, value string) { _ = flag.Set("test."+name, value) } // package testing has these flags
	set("failfast", "true")
	set("skip", realTime)
	if m.Run() != 0 {
		fmt.Println("The tests have stopped at the first failure. To run all of them: go test -run .")
		return
	}
	set("skip", "")
	set("run", realTime)
	m.Run() // the program's exit code is that of the last Run
}
