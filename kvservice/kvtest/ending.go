package kvtest

import (
	"context"
	"fmt"
	"regexp"
	"runtime"
	"runtime/debug"
	"runtime/pprof"
	"strings"
	"testing"
)

// This file tells the user how to repeat a run, and where the program was when the run ended.

// label puts the seed and the command into the stack traces of this goroutine, and of all that it starts.
// A panic in a goroutine of the program cannot be recovered, so its stack trace is all that the user sees.
func (c *Cluster) label() {
	labels := pprof.Labels("kvtest.seed", fmt.Sprint(c.seed), "to run it again", c.repeatCommand())
	pprof.SetGoroutineLabels(pprof.WithLabels(context.Background(), labels))
}

// special matches what the shell, a regular expression or a label would have to escape.
var special = regexp.MustCompile(`[^\w/=#,:-]`)

// repeatCommand returns the command that runs the seed until it fails, at most 20 times.
func (c *Cluster) repeatCommand() string {
	pattern := "'^" + strings.ReplaceAll(special.ReplaceAllString(c.test, "."), "/", "$/^") + "$'"
	if _, ok := c.t.(*testing.B); ok {
		pattern = "'^$' -bench " + pattern
	}
	return fmt.Sprintf("go test%s -run %s -count=20 -failfast -kvtest.seed=%d", buildFlags(), pattern, c.seed)
}

// buildFlags returns the flags without which the test might not exist, or not fail.
func buildFlags() (flags string) {
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, s := range info.Settings {
			if s.Key == "-tags" || s.Key == "-race" {
				flags += " " + s.Key + "=" + s.Value
			}
		}
	}
	return flags
}

var (
	// The labels of a goroutine follow the brackets. They can hold any text, so they must not be read as its state.
	header     = regexp.MustCompile(`^goroutine [^[]*\[(.*?)\]`)
	bubbleName = regexp.MustCompile(`synctest bubble \d+`)
	frame      = regexp.MustCompile(`(?m)^(\S+)\(.*\n\t(.+:\d+)`)
	library    = regexp.MustCompile(`^(runtime|testing|internal|time|sync|context|net|bufio|io|iter|github\.com/valyala|raftkv/(raft|kvservice|kvclient|internal))[./]`)
)

// stateOf returns the state in the first line of a stack trace, such as "sleep (durable), synctest bubble 1".
func stateOf(stack string) string {
	if found := header.FindStringSubmatch(stack); found != nil {
		return found[1]
	}
	return ""
}

// stacks returns the stack traces of the goroutines in a synctest bubble.
func stacks(bubble string) (found []string) {
	all := make([]byte, 16<<20)
	for stack := range strings.SplitSeq(string(all[:runtime.Stack(all, true)]), "\n\n") {
		if bubbleName.FindString(stateOf(stack)) == bubble {
			found = append(found, stack)
		}
	}
	return found
}

// programLines returns where the goroutines in a bubble are, without the frames of the store and the libraries.
func programLines(bubble string) string {
	text := "The program's goroutines are here:\n"
	for _, stack := range stacks(bubble) {
		own := ""
		for _, f := range frame.FindAllStringSubmatch(stack, -1) {
			own += when(!library.MatchString(f[1]) || strings.Contains(f[2], "_test.go:"), "%s\n\t%s\n", f[1], f[2])
		}
		text += when(own != "" && !strings.Contains(text, "\n\n"+own), "\n%s", own)
	}
	return text
}
