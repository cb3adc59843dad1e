package explore

import (
	"slices"

	"raftkv/cmd/raftkv/page"
)

// The explorer's links (URL queries that describe a run) at which the lessons on parts 6 to 8 begin.
// In each of these runs, server 1 leads.
const (
	// The logs have four entries. A server takes a snapshot after five entries.
	beforeSnapshot = "part=part6&seed=5&do=14:A+put+y+1;30:A+put+y+2;50:A+put+y+3"
	snapshotIsDue  = 64 // the frame at which the two lessons on snapshots begin

	// Server 1 is cut off right after a quorum check. So for 100 ms, both it and server 3 act as leaders.
	leaderCutOff = "part=part7&seed=39&do=30:A+put+x+foo;52:isolate+1"

	threeOfFive = "part=part8&seed=5"
)

var (
	readAtTheOldLeader = []string{
		"Press Next until the page says “leads now”.", "At server 3, press ••• and then Send the request here.",
		"Press Next until the page says “Client A hears”.", "At server 1, press ••• and then Read the key here.", untilDone,
	}
	growBehindACut = []string{
		"At server 1, press ••• and then Cut its connection to S2.", "At server 1, press ••• and then Cut its connection to S3.",
		"Press Change the voters.", untilDone,
	}
)

// laterLessons are those on snapshots, reads and membership.
var laterLessons = []Lesson{{
	Number: 13, Title: "A follower that needs a snapshot", Begin: beforeSnapshot + "&at=64",
	Task: "After one more entry, each server will replace its log with a snapshot. Make the leader send its snapshot to a follower.",
	Hint: "The follower must miss an entry and return only after the leader has discarded that entry from its log.",
	Steps: []string{
		"At server 3, press Crash.", pressSend, "Press Next until the page says “Server 1 saves its data”.", "At server 3, press Restart.", untilDone,
	},
	Done:   "The leader no longer had the entry, so it sent the result of all the entries with InstallSnapshot. The follower has the same data without ever seeing that entry.",
	solved: func(run []page.Frame) bool { return told(run, "replaces its data with the snapshot") },
	missed: func(run []page.Frame) string {
		return when(!slices.ContainsFunc(latest(run).Servers, func(s page.Server) bool { return s.Snapshot == 0 }),
			"Each server has received all entries and taken its own snapshot. A follower must stay away until the leader has its snapshot. Press Start again.")
	},
	Way: beforeSnapshot + ";64:crash+3;65:A+append+x+bar;80:restart+3", Wrong: beforeSnapshot + ";64:A+append+x+bar",
}, {
	Number: 14, Title: "A snapshot that forgets clients", Begin: "bug=snapshot-without-sessions&" + beforeSnapshot + "&at=64",
	Task: "This code has a bug: a snapshot contains the data but not each client’s last request. Append “bar” to x just once, and make a server end up with “barbar”.",
	Hint: "Lose the answer so that the client retries. Before it does, a server must take a snapshot, crash and restart from it.",
	Steps: slices.Concat(loseTheAnswer[:3], []string{
		"Press Next until the page says “Server 2 saves its data”.", "At server 2, press Crash.", "At server 2, press Restart.", untilDone,
	}),
	Done: "The other servers recognise request “A 4” and skip it, so the data diverges for good. That is why part 6 includes lastRequestIDPerClient in the snapshot.",
	solved: func(run []page.Frame) bool {
		return count(run, " wants: append") == 1 && told(run, "a second time") && holds(latest(run), "barbar")
	},
	missed: func(run []page.Frame) string {
		if told(run, answerDuplicate) && !told(run, "It loads its snapshot") {
			return "The client retried, but every server remembered the request. A server forgets it only if it starts from its snapshot. Press Start again."
		}
		if told(run, answerDuplicate) || len(run) <= snapshotIsDue+1 {
			return ""
		}
		own := run[snapshotIsDue+1:] // without the three requests with which the lesson begins
		return when(told(own, " wants: "), missedTheAnswer(own))
	},
	Way:   "bug=snapshot-without-sessions&" + beforeSnapshot + ";64:A+append+x+bar;73:message+lose+111;83:crash+2;84:restart+2",
	Wrong: "bug=snapshot-without-sessions&" + beforeSnapshot + ";64:A+append+x+bar;73:message+lose+111",
}, {
	Number: 15, Title: "A stale read", Begin: "bug=read-without-a-round&" + leaderCutOff + "&at=53",
	Task:   "This code has a bug: a leader answers reads immediately from its own data. Server 1 has just been cut off. Make a client read an outdated value of x.",
	Hint:   "There are briefly two leaders. Write to the new one and, as soon as that completes, read from the old one. Use each server’s ••• menu.",
	Steps:  readAtTheOldLeader,
	Done:   "This is a stale read: the client got the value from before its own write. Server 1 will step down at its next quorum check, but that is too late.",
	solved: func(run []page.Frame) bool { return told(run, "is not linearizable") },
	missed: missedTheOldLeader,
	Way:    "bug=read-without-a-round&" + leaderCutOff + ";65:A+append+x+bar+to+3;76:A+get+x+to+1",
	Wrong:  "bug=read-without-a-round&" + leaderCutOff + ";65:A+append+x+bar+to+3",
}, {
	Number: 16, Title: "ReadIndex makes the read wait", Begin: leaderCutOff + "&at=53",
	Task:  "This is part 7 without the bug. Server 1 has just been cut off. Write x on the next leader, then read x from server 1 while it still believes it is the leader.",
	Hint:  "Write to the new leader and, as soon as that completes, read from server 1. Use each server’s ••• menu. Then watch what the read waits for.",
	Steps: readAtTheOldLeader,
	Done:  "A leader answers a read only once a majority has replied to a heartbeat sent after the read arrived. Server 1 got no replies, so the client tried elsewhere.",
	solved: func(run []page.Frame) bool {
		refused := since(since(since(since(run, "Server 1 is cut off"), "“"+answerDone+"”"), "The read waits. Server 1"), "It refuses the read")
		return told(refused, "The value is") && allAnswered(latest(run))
	},
	missed: missedTheOldLeader,
	Way:    leaderCutOff + ";65:A+append+x+bar+to+3;76:A+get+x+to+1", Wrong: leaderCutOff + ";65:A+append+x+bar+to+3",
}, {
	Number: 17, Title: "Two majorities", Begin: "bug=no-joint-configuration&" + threeOfFive + "&at=30",
	Task:   "This code has a bug: the leader switches straight from the old voters to the new. The voters are 1, 2 and 3. Add servers 4 and 5 so that two groups each believe they are a majority.",
	Hint:   "Servers 1, 4 and 5 are three out of five. Servers 2 and 3 are two out of three, as long as they do not hear of the change.",
	Steps:  growBehindACut,
	Done:   "Servers 1, 4 and 5 (three out of five) committed entry 2. Servers 2 and 3 (two out of three) elected a leader that lacks it.",
	solved: func(run []page.Frame) bool { return told(run, "A rule of Raft is broken") },
	missed: missedTheCut,
	Way:    "bug=no-joint-configuration&" + threeOfFive + "&do=30:cut+1-2;31:cut+1-3;32:voters+1,2,3,4,5",
	Wrong:  "bug=no-joint-configuration&" + threeOfFive + "&do=30:voters+1,2,3,4,5",
}, {
	Number: 18, Title: "Joint consensus", Begin: threeOfFive + "&at=30",
	Task:  "This is part 8 without the bug. Add servers 4 and 5 while servers 2 and 3 cannot hear from the leader. Which group can commit an entry?",
	Hint:  "Cut server 1’s connections to servers 2 and 3, and immediately change the voters. Then watch the voters below each log.",
	Steps: growBehindACut,
	Done:  "Under joint consensus, servers 1, 4 and 5 also need two of the old voters, so they commit nothing. Only servers 2 and 3 can make progress.",
	solved: func(run []page.Frame) bool {
		servers := latest(run).Servers
		return slices.ContainsFunc(servers, func(s page.Server) bool { return len(s.OldVoters) > 0 && s.Commit == 1 }) &&
			slices.ContainsFunc(servers, func(s page.Server) bool {
				return s.State == "leader" && len(s.OldVoters) == 0 && s.Term > 1 && s.Commit > 1
			})
	},
	missed: missedTheCut,
	Way:    threeOfFive + "&do=30:cut+1-2;31:cut+1-3;32:voters+1,2,3,4,5", Wrong: threeOfFive + "&do=30:voters+1,2,3,4,5",
}}

// missedTheOldLeader tells the visitor what went wrong, in the lessons in which server 1 must get a read
// after another leader's write. It returns "" if the run can still solve the lesson.
func missedTheOldLeader(run []page.Frame) string {
	run = since(run, "Server 1 is cut off")
	written := since(run, "hears from server 3: “"+answerDone)
	switch {
	case told(written, "The read waits. Server 1"):
		return ""
	case told(run, "Server 1 no longer leads"):
		return "Server 1 has stepped down at its quorum check. Before that happens, a write must complete at the new leader, and the read must reach server 1. Press Start again."
	case told(run, " wants: get") && !told(written, " wants: get"):
		return "This read began before a write completed on the new leader, so the old value is a correct answer. Write first, and wait for “Done.”"
	}
	return ""
}

// missedTheCut tells the visitor what went wrong, in the lessons in which servers 2 and 3 must not hear of
// a configuration change. It returns "" if the run can still solve the lesson.
func missedTheCut(run []page.Frame) string {
	servers := latest(run).Servers
	changed := func(s page.Server) bool { return !slices.Equal(s.Voters, []int{1, 2, 3}) }
	switch {
	case changed(servers[1]) || changed(servers[2]):
		return "Server 2 or 3 has heard of the change, so there is only one majority. Press Start again, and first cut both off from server 1."
	case len(leaders(run)) > 1 && !changed(servers[0]):
		return "There is a new leader, and server 1 has not changed the voters. It must still reach servers 4 and 5, and be asked right after the cuts. Press Start again."
	}
	return ""
}
