package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"raftkv/internal/anyraft"
	"raftkv/internal/anyraft/drive"
)

const noStatus = "Retries were not tested, because raftlab cannot find a status in the service's responses. A write that\n" +
	"returns an error therefore has an unknown outcome. To test retries, respond in JSON, with the posts' StatusFailedCommit."

func isServiceStory(name string) bool {
	return slices.ContainsFunc(drive.ServiceStories, func(s drive.Story) bool { return s.Name == name })
}

// testService runs the stories (test scenarios) of a key/value service, after those of its Raft. A
// service that does not compile gets the status "limit", which means that raftlab cannot run it. That
// is not returned as an error, so the verdict on the Raft is still printed.
func (f *folderTest) testService(ctx context.Context, choice anyraft.Choice) error {
	if f.Only != "" && !isServiceStory(f.Only) {
		return nil
	}
	f.untested = choice.NearMisses
	if f.announceService(choice); choice.Service == nil {
		return nil
	}
	if !f.calm.Found.Commands {
		fmt.Fprintf(f.out, "  %-5s %-16s requires a Raft that can commit entries\n", anyraft.Skipped, drive.ServiceCalm)
		return nil
	}
	raftFails := f.outcomes[anyraft.Fail] > 0
	program, err := f.build(ctx, choice.Service)
	if err != nil && ctx.Err() == nil {
		f.cannotTest(choice, "the service cannot be built", err)
		return nil
	}
	if err != nil {
		return err
	}
	var lateHeading bool
	told := map[string]bool{}
	err = errors.Join(program.TestService(ctx, f.Options, f.calm, f.late, func(o anyraft.Outcome) {
		if o.Story.Remark && !lateHeading {
			lateHeading = true
			fmt.Fprint(f.out, "\n  In these stories, a request can arrive after its call has returned. That happens on a real network\n"+
				"  but not on the course's, so they count only with --late:\n\n")
		}
		f.printService(o, choice, raftFails, told)
	}), program.Close())
	if err != nil && ctx.Err() == nil && choice.ServiceIsOptional {
		f.cannotTest(choice, "the service cannot be run", err)
		return nil
	}
	return err
}

// announceService says which service is tested, and notes which are not.
func (f *folderTest) announceService(choice anyraft.Choice) {
	switch service := choice.Service; {
	case service == nil:
		fmt.Fprintf(f.out, "\nNo key/value service was tested. raftlab tests the service from MIT's course (StartKVServer and MakeClerk)\n"+
			"and the one from Bendersky's posts (an HTTP server and its client). For this Raft, it found none in %s.\n", f.dir)
	case service.Client == "":
		fmt.Fprintf(f.out, "\nA key/value service on this Raft: %s\nNo other service, such as a sharded one, is tested.\n", service.Service)
	default:
		fmt.Fprintf(f.out, "\nA key/value service on this Raft: %s\nIts client: %s\n", service.Service, service.Client)
	}
	for _, other := range choice.Others {
		f.noteUntested("Another service was found; test it with: raftlab test " + anyraft.Quote(other.ServiceDir))
	}
	if choice.Service != nil {
		fmt.Fprintln(f.out)
	}
}

// noteUntested adds a sentence to the last lines of the output, unless they already have it.
func (f *folderTest) noteUntested(sentence string) {
	if !slices.Contains(f.untested, sentence) {
		f.untested = append(f.untested, sentence)
	}
}

// printStatus prints and counts the first line of a story's outcome.
func (f *folderTest) printStatus(choice anyraft.Choice, o anyraft.Outcome, title string) {
	status := o.Status
	switch {
	case isExcused(choice, o):
		status, f.excused = anyraft.Remark, true
	case status == anyraft.Remark && !o.Limit && raftFault(o) != "": // a note spares the service, but not its Raft
		status = anyraft.Fail
	}
	f.outcomes[status]++
	fmt.Fprintf(f.out, "  %-5s %-16s %s\n", status, o.Story.Name, title)
}

// isExcused reports whether a failure is only a note because the service is optional, and has shown no bug.
func isExcused(choice anyraft.Choice, o anyraft.Outcome) bool {
	raftIsUnsafe := raftFault(o) != "" && o.Rule != "Liveness" // an unfinished service may never start its Raft
	return choice.ServiceIsOptional && (o.Status == anyraft.Limit || o.Status == anyraft.Fail && o.LooksUnfinished() && !raftIsUnsafe)
}

// offerVerdict prints the command with which an excused failure counts. There is no such command if the
// service's own folder contains the Raft.
func (f *folderTest) offerVerdict(choice anyraft.Choice, o anyraft.Outcome) {
	if !isExcused(choice, o) {
		return
	}
	if own, err := anyraft.Choose(choice.Service.ServiceDir); err == nil && !own.ServiceIsOptional {
		f.indent("verdict  raftlab test " + anyraft.Quote(choice.Service.ServiceDir))
	}
}

func (f *folderTest) cannotTest(choice anyraft.Choice, title string, err error) {
	o := anyraft.Outcome{Status: anyraft.Limit, Story: drive.Story{Name: drive.ServiceCalm}}
	f.printStatus(choice, o, title)
	f.indent(err.Error())
	if own, err := anyraft.Choose(choice.Service.Dir); err == nil && own.Service == nil { // the Raft's folder can contain the service
		f.indent("To test only the Raft: raftlab test " + anyraft.Quote(choice.Service.Dir))
	}
	f.offerVerdict(choice, o)
}

// printService prints the outcome of a service's story. One bug often fails several stories, so it
// prints the details only for the first failure of each rule. The parameter told is the set of rules
// that have already failed.
func (f *folderTest) printService(o anyraft.Outcome, choice anyraft.Choice, raftFails bool, told map[string]bool) {
	f.clusters += o.Runs
	title := o.Story.Title
	switch {
	case o.Status == anyraft.Skipped:
		title = o.Text
	case o.Status == anyraft.OK && o.Reached == 0:
		title += " (this service never reached the situation that the story tests)"
	}
	f.printStatus(choice, o, title)
	if h := o.History; h.Posts && !h.HasStatus && o.Status == anyraft.OK {
		f.noteUntested(noStatus)
	}
	if names := o.History.Uncalled; len(names) > 0 {
		f.noteUntested("Not tested: " + strings.Join(names, ", ") + ". raftlab calls only your client's Get, Put and Append.")
	}
	if f.Trace {
		f.indent(o.Steps(true)...)
	}
	if o.Rule == "" {
		return
	}
	f.clusters++
	f.indent(fmt.Sprintf("%s: %s", o.Rule, o.Text), fmt.Sprintf("at %.3f s with seed %d, in a cluster of %d", o.Moment().Seconds(), o.Seed, o.Servers))
	story := o.RequestStory()
	if !told[o.Rule] && story != nil {
		f.indent(slices.Concat([]string{"", "What happened to this call:"}, story, []string{""})...)
	}
	if !told[o.Rule] && !f.Trace && (story == nil || o.HasPrints()) {
		f.printLastSteps(o)
	}
	if o.Goroutines != "" && !told[o.Rule] {
		f.indent(o.Goroutines)
	}
	told[o.Rule] = true
	if !o.Limit {
		f.indent("Raft     " + whoseFault(o, raftFails))
	}
	repeat := fmt.Sprintf("raftlab test %s --only %s --seed %d", anyraft.Quote(f.dir), o.Story.Name, o.Seed)
	if f.late {
		repeat += " --late"
	}
	f.offer(o, repeat)
	f.offerVerdict(choice, o)
}

// raftFault describes the fault that the Raft has shown in a service's story. It returns "" if there is none.
func raftFault(o anyraft.Outcome) string {
	switch {
	case o.History.Below != "":
		return "is at fault: " + o.History.Below
	case slices.Contains([]string{"Election safety", "Terms never fall", "Liveness"}, o.Rule):
		return "is at fault: this is one of Raft's own rules"
	case o.History.Doubt != "":
		return "is at fault, unless the service changes a command after submitting it: " + o.History.Doubt
	}
	return ""
}

// whoseFault says whether the Raft below the service has caused a failure.
func whoseFault(o anyraft.Outcome, raftFails bool) string {
	switch fault := raftFault(o); {
	case fault != "":
		return fault
	case raftFails && o.History.Posts && o.History.Stuck == nil && o.Request.Call != nil: // the posts' own Raft fails a story
		return "fails one of its own stories, but shows no fault in this run: all servers applied the same entries in the same order"
	case raftFails:
		return "may be at fault: it fails its own stories, so fix it first"
	case o.History.Gap != "":
		return "delivered the same sequence of entries on every server, but " + o.History.Gap + ". That is correct if it skips only its own empty entries, which raftlab cannot verify"
	case o.Request.Call == nil || o.History.Stuck != nil:
		return "delivered the same sequence of entries on every server; the lines above show whose code stopped"
	case o.Story.Needs == drive.NeedsSnapshots:
		return "delivered the same sequence of entries on every server; raftlab cannot check that it kept the right snapshot for this service"
	}
	return "is not at fault: in this run, all servers applied the same entries in the same order"
}
