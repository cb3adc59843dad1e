// Package parttest runs the tests of a part so that a broken part explains itself. You need not read
// it to understand the parts.
//
// [Main] runs the simplest tests first, and stops at the first failure. A [Watch] ends a step that never
// returns. [Line] finds your line in a stack. [Unchanged] notices if bytes change after they were handed over.
package parttest

import (
	"flag"
	"fmt"
	"runtime/debug"
	"slices"
	"strings"
)

// These patterns for -test.run name the tests that Main runs late.
const (
	// random matches the runs in which a seed draws the faults. They have a picture, but a long one.
	random = "^TestConformance$/^(votes|network|chaos|swarm.*)$|^(TestSwarm|TestChaos.*|TestVotesComeLate|TestElectionSafetyStress)$"

	// realTime matches the tests that run real servers. A failure there cannot name a rule or be replayed.
	realTime = "^(TestSystem|TestHTTP)"

	// examples have a stage of their own, because -test.failfast does not stop them.
	examples = "^Example"
)

// Main is the TestMain of a part; m is its *testing.M. unitTests names the tests that call single
// functions, and so have no picture.
//
// Main runs the tests in stages, and stops at the first failure: the scripted runs in virtual time, the
// random runs, the unit tests, and then the real servers. In a stage, the tests have the order of their
// files. If a flag such as -run selects tests, Main runs just those tests.
func Main(m interface{ Run() int }, unitTests ...string) {
	flag.Parse()
	if !ForDebugger() {
		defer startWatchdog()()
	}
	debug.SetGCPercent(400) // a run allocates much and keeps little, so this saves a third of its time
	// Package testing writes coverage and profiles after the first Run, so those need a single Run, too.
	// And each Run adds the values of -cpu to those of the Run before.
	single := strings.Fields("run skip list cpu bench fuzz gocoverdir coverprofile cpuprofile memprofile blockprofile mutexprofile trace")
	if slices.ContainsFunc(single, func(name string) bool { return flag.Lookup("test."+name).Value.String() != "" }) {
		m.Run()
		return
	}
	set := func(name, value string) { _ = flag.Set("test."+name, value) } // package testing has these flags
	set("failfast", "true")
	// A lab has no tests for some stages. With this flag, package testing does not warn of that.
	set("bench", "^$")
	later := []string{random, "^(" + strings.Join(unitTests, "|") + ")$", realTime, examples}
	set("skip", strings.Join(later, "|"))
	for stage := 0; m.Run() == 0; stage++ { // the program's exit code is that of the last Run
		if stage == len(later) {
			return
		}
		set("skip", "")
		set("run", later[stage])
	}
	fmt.Println("The tests have stopped at the first failure. To run all of them: go test -run .")
}
