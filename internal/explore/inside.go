package explore

import (
	"reflect"
	"regexp"
	"runtime"
	"strings"

	"raftkv/internal/labs/fields"
	"raftkv/internal/trace"
	"raftkv/rafttest"
)

// Inside is the inside of a student's server after one of its steps.
type Inside struct {
	Server int
	What   string // the step
	trace.Inside
}

// Inspect is Follow for a student's code: it also fills Run.Insides. prints returns the lines that the code
// has printed since the previous call.
func Inspect(text string, prints func() []string) Run {
	in := &inspector{prints: prints, insides: map[int][]Inside{}, groups: map[int][]trace.Group{}}
	run := follow(text, in)
	run.Insides = in.insides
	return run
}

// inspector looks into the servers.
type inspector struct {
	prints  func() []string
	frame   int // the number of the next frame
	insides map[int][]Inside
	groups  map[int][]trace.Group // the latest of each server
}

func (in *inspector) take(e rafttest.Event) {
	if e.Kind != "step" && e.Kind != "crash" {
		return
	}
	id := e.Server.ID()
	groups := Groups(fields.Of(e.Server.Node()))
	if disk, ok := fields.OfDisk(e.Server.Node()); ok {
		groups = append(Groups([]fields.Group{{Name: trace.Disk, Fields: disk}}), groups...)
	} else if before := in.groups[id]; len(before) > 0 && before[0].Name == trace.Disk { // it has crashed
		groups = before[:1]
	}
	step := Inside{Server: id, What: e.Text, Inside: trace.Inside{Prints: in.prints()}}
	if !reflect.DeepEqual(groups, in.groups[id]) {
		in.groups[id], step.Groups = groups, groups
	}
	in.insides[in.frame] = append(in.insides[in.frame], step)
}

// Groups converts the fields of a student's server for the page. The result is never nil.
func Groups(groups []fields.Group) []trace.Group {
	return rafttest.Map(groups, func(g fields.Group) trace.Group {
		return trace.Group{Name: g.Name, Fields: rafttest.Map(g.Fields, func(f [2]string) trace.Field { return trace.Field{Name: f[0], Value: f[1]} })}
	})
}

// Stuck returns what to tell a student whose run does not end. It names the innermost calls of the
// student's code in the stacks of this process.
func Stuck() string {
	stacks := make([]byte, 1<<20)
	places := regexp.MustCompile(`part\d-\w+/(kvservice/)?[^/\s]+\.go:\d+`).FindAllString(string(stacks[:runtime.Stack(stacks, true)]), 3)
	text := "the run has not ended after 20 s; look for an infinite loop or a deadlock"
	if len(places) > 0 {
		text += " at " + strings.Join(places, ", called by ")
	}
	return text
}
