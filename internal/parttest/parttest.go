// Package parttest runs the tests of a part so that a broken part explains itself. You need not read
// it to understand the parts.
//
// [Main] runs the tests in virtual time first, and stops at the first failure. A [Watch] ends a step
// that never returns. [Unchanged] notices if bytes change after they were handed over.
package parttest

import (
	"flag"
	"fmt"
	"reflect"
	"regexp"
	"strings"
)

const (
	// shared matches the runs of package rafttest, in which every failure has a rule and a picture.
	shared = "^(TestConformance|TestSwarm)$"

	// realTime matches the tests that run real servers. A failure there cannot name a rule or be replayed.
	realTime = "^(TestSystem|TestHTTP|Example)"
)

// Main is the TestMain of a part; m is its *testing.M. It runs the shared runs, then the other tests in
// virtual time, then the tests on real servers, and stops at the first failure. If a flag such as -run
// selects tests, Main runs just those tests.
func Main(m interface{ Run() int }) {
	flag.Parse()
	defer startWatchdog()()
	selected := false
	// Package testing writes coverage and profiles after the first Run, so those need a single Run, too.
	for _, name := range strings.Fields("run skip list bench fuzz gocoverdir coverprofile cpuprofile memprofile blockprofile mutexprofile trace") {
		selected = selected || flag.Lookup("test."+name).Value.String() != ""
	}
	if selected {
		m.Run()
		return
	}
	set := func(name, value string) { _ = flag.Set("test."+name, value) } // package testing has these flags
	set("failfast", "true")
	for _, stage := range []struct{ run, skip string }{{run: shared}, {skip: shared + "|" + realTime}, {run: realTime}} {
		if stage.run != "" && !has(m, regexp.MustCompile(stage.run)) {
			continue // go test would say "no tests to run" of the whole package
		}
		set("run", stage.run)
		set("skip", stage.skip)
		if m.Run() != 0 { // the program's exit code is that of the last Run
			fmt.Println("The tests have stopped at the first failure. To run all of them: go test -run .")
			return
		}
	}
}

// has reports whether m can have a test or an example whose name matches. A lab has only some of its
// part's tests, and package testing does not export their names.
func has(m interface{ Run() int }, name *regexp.Regexp) bool {
	for _, field := range []string{"tests", "examples"} {
		list := reflect.ValueOf(m).Elem().FieldByName(field)
		if list.Kind() != reflect.Slice {
			return true // another version of Go
		}
		for _, test := range list.Seq2() {
			if name.MatchString(test.FieldByName("Name").String()) {
				return true
			}
		}
	}
	return false
}
