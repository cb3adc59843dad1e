//go:build long

package rafttest_test

import (
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/rafttest"
	"raftkv/rafttest/part3"
)

// locator finds the file to which a testing.T would attribute a failure: that of the innermost caller that is not a helper.
type locator struct {
	*wholeTest
	helpers map[string]bool
	file    string
}

// callers returns the stack, starting with the function that has called a method of the locator.
func (*locator) callers() *runtime.Frames {
	stack := make([]uintptr, 50)
	return runtime.CallersFrames(stack[:runtime.Callers(3, stack)])
}

func (l *locator) Helper() {
	caller, _ := l.callers().Next()
	l.helpers[caller.Function] = true
}

func (l *locator) Fatalf(format string, args ...any) {
	frames := l.callers()
	caller, _ := frames.Next()
	for l.helpers[caller.Function] {
		caller, _ = frames.Next()
	}
	l.file = caller.File
	l.wholeTest.Fatalf(format, args...)
}

func TestAFailureFoundInACrashPointsToTheTest(t *testing.T) {
	for name, crash := range map[string]func(c *rafttest.Cluster){
		"Crash":       func(c *rafttest.Cluster) { c.Crash(c.Leader()) },
		"CrashLeader": func(c *rafttest.Cluster) { c.CrashLeader() },
		"RestartAll":  func(c *rafttest.Cluster) { c.RestartAll() },
		"Chaos":       func(c *rafttest.Cluster) { c.Chaos(time.Minute, rafttest.CrashLeaders) },
	} {
		t.Run(name, func(t *testing.T) {
			l := &locator{helpers: map[string]bool{}}
			failure := failureInWholeTest(t, func(t rafttest.TB) {
				l.wholeTest = t.(*wholeTest)
				c := rafttest.NewSeed(l, 1, 3, part3.NewNode)
				c.Commit(slices.Repeat([]string{"x=1"}, 1100)...)
				c.WaitAllEqual()
				for _, s := range c.Running() {
					s.Log()[editedIndex-1].Command[0] = '!'
				}
				crash(c)
			})
			require.Contains(t, failure, "Log matching: entry 3 ")
			require.Contains(t, l.file, "crashline_long_test.go")
		})
	}
}
