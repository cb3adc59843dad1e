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
	readAtTheOldLeader = []Step{
		untilLeader, choose(3, "Send the request here"),
		await("Server 3 to client A", callEnds(isWrite).justNow), choose(1, "Read the key here"), untilDone,
	}
	growBehindACut = []Step{
		choose(1, "Disconnect from S2"), choose(1, "Disconnect from S3"),
		{Text: "Press Change the voters."}, untilDone,
	}
)

// laterLessons are those on snapshots, reads and membership.
var laterLessons = []Lesson{{
	Number: 13, Title: "A follower that needs a snapshot", Begin: beforeSnapshot + "&at=64",
	Task: "After one more entry, each server will replace its log with a snapshot. Make the leader send its snapshot to a follower.",
	Hint: "The follower must miss an entry and return only after the leader has discarded that entry from its log.",
	Steps: []Step{
		press(3, "Crash"), pressSend, await("Server 1 takes a snapshot", snapshotTaken(1).justNow), press(3, "Restart"), untilDone,
	},
	Done: "The leader no longer had the entry, so it sent the result of all the entries with InstallSnapshot. The follower has caught up without ever seeing that entry.",
	solved: atServer(func(was, now page.Server) bool {
		return now.Snapshot > was.Snapshot && !hasEntry(was, now.Snapshot, now.Log[now.Snapshot-1].Term)
	}).justNow,
	missed: func(run []page.Frame) string {
		return when(!slices.ContainsFunc(latest(run).Servers, func(s page.Server) bool { return s.Snapshot == 0 }),
			"Each server has received all entries and taken its own snapshot. A follower must stay away until the leader has its snapshot. Press Start again.")
	},
	Way: beforeSnapshot + ";64:crash+3;65:A+append+x+bar;80:restart+3", Wrong: beforeSnapshot + ";64:A+append+x+bar",
}, {
	Number: 14, Title: "A snapshot that forgets clients", Begin: "bug=snapshot-without-sessions&" + beforeSnapshot + "&at=64",
	Task: "This code has a bug: a snapshot contains the data but not each client’s last request. Append “bar” to x just once, and make a server end up with “barbar”.",
	Hint: "Drop the response so that the client retries. Before it does, a server must take a snapshot, crash and restart from it.",
	Steps: slices.Concat(loseTheAnswer[:3], []Step{
		await("Server 2 takes a snapshot", snapshotTaken(2).justNow), press(2, "Crash"), press(2, "Restart"), untilDone,
	}),
	Done: "A server that still remembers request “A 4” skips the retry, so the data diverges for good. That is why part 6 includes lastRequestIDPerClient in the snapshot.",
	solved: func(run []page.Frame) bool {
		now := latest(run)
		return len(run) > snapshotIsDue && holds(now, "barbar") && slices.ContainsFunc(now.Servers, skippedDuplicate) && retriedOneAppend(run[snapshotIsDue:])
	},
	missed: func(run []page.Frame) string {
		duplicate := callEnds(func(c page.Call) bool { return c.Duplicate }).in(run)
		if duplicate && !loadedSnapshot.in(run) {
			return "The client retried, but every server remembered the request. A server forgets it only if it starts from its snapshot. Press Start again."
		}
		if duplicate || len(run) <= snapshotIsDue {
			return ""
		}
		return missedTheAnswer(run[snapshotIsDue:]) // without the three requests with which the lesson begins
	},
	Way:   "bug=snapshot-without-sessions&" + beforeSnapshot + ";64:A+append+x+bar;73:message+lose+111;83:crash+2;84:restart+2",
	Wrong: "bug=snapshot-without-sessions&" + beforeSnapshot + ";64:A+append+x+bar;73:message+lose+111",
}, {
	Number: 15, Title: "A stale read", Begin: "bug=read-without-a-round&" + leaderCutOff + "&at=53",
	Task:   "This code has a bug: a leader answers reads immediately from its own data. Server 1 has just been isolated. Make a client read an outdated value of x.",
	Hint:   "There are briefly two leaders. Write to the new one and, as soon as that completes, read from the old one. Use each server’s ••• menu.",
	Steps:  readAtTheOldLeader,
	Done:   "This is a stale read: the client got the value from before a write that had already completed. The old leader’s next quorum check comes too late to prevent it.",
	solved: func(run []page.Frame) bool { return turns(run, "stale") },
	missed: missedTheOldLeader,
	Way:    "bug=read-without-a-round&" + leaderCutOff + ";65:A+append+x+bar+to+3;76:A+get+x+to+1",
	Wrong:  "bug=read-without-a-round&" + leaderCutOff + ";65:A+append+x+bar+to+3",
}, {
	Number: 16, Title: "ReadIndex makes the read wait", Begin: leaderCutOff + "&at=53",
	Task:  "This is part 7 without the bug. Server 1 has just been isolated. Write x on the next leader, then read x from server 1 while it still believes it is the leader.",
	Hint:  "Write to the new leader and, as soon as that completes, read from server 1. Use each server’s ••• menu. Then watch what the read waits for.",
	Steps: readAtTheOldLeader,
	Done:  "A leader answers a read only once a majority has replied to a heartbeat sent after the read arrived. Server 1 never got that confirmation, so the client had to retry.",
	solved: func(run []page.Frame) bool {
		refused := readRefused.since(readWaits.since(writtenElsewhere.since(partitioned.since(run))))
		return refused != nil && callEnds(func(c page.Call) bool { return isRead(c) && c.Began < refused[0].World.Now && c.Attempts > 1 }).justNow(refused)
	},
	missed: missedTheOldLeader,
	Way:    leaderCutOff + ";65:A+append+x+bar+to+3;76:A+get+x+to+1", Wrong: leaderCutOff + ";65:A+append+x+bar+to+3",
}, {
	Number: 17, Title: "Two majorities", Begin: "bug=no-joint-configuration&" + threeOfFive + "&at=30",
	Task:  "This code has a bug: the leader switches straight from the old voters to the new. The voters are 1, 2 and 3. Add servers 4 and 5 so that two groups each believe they are a majority.",
	Hint:  "Servers 1, 4 and 5 are three out of five. Servers 2 and 3 are two out of three, as long as they do not hear of the change.",
	Steps: growBehindACut,
	Done:  "Servers 1, 4 and 5 (three out of five) committed entry 2. Servers 2 and 3 (two out of three) elected a leader that lacks it.",
	solved: func(run []page.Frame) bool {
		now := latest(run)
		return now.Servers[0].Commit >= 2 && grewWithout2And3(now) && slices.ContainsFunc(now.Servers[1:3], func(s page.Server) bool { return s.State == "leader" })
	},
	missed: missedTheCut,
	Way:    "bug=no-joint-configuration&" + threeOfFive + "&do=30:cut+1-2;31:cut+1-3;32:voters+1,2,3,4,5",
	Wrong:  "bug=no-joint-configuration&" + threeOfFive + "&do=30:voters+1,2,3,4,5",
}, {
	Number: 18, Title: "Joint consensus", Begin: threeOfFive + "&at=30",
	Task:  "This is part 8 without the bug. Add servers 4 and 5 while servers 2 and 3 cannot hear from the leader. Which group can commit an entry?",
	Hint:  "Disconnect server 1 from servers 2 and 3, and immediately change the voters. Then watch the voters below each log.",
	Steps: growBehindACut,
	Done:  "Under joint consensus, servers 1, 4 and 5 also need two of the old voters, so they commit nothing. Only servers 2 and 3 can make progress.",
	solved: func(run []page.Frame) bool {
		now := latest(run)
		return now.Servers[0].Commit == 1 && grewWithout2And3(now) &&
			slices.ContainsFunc(now.Servers[1:3], func(s page.Server) bool { return s.State == "leader" && s.Commit > 1 })
	},
	missed: missedTheCut,
	Way:    threeOfFive + "&do=30:cut+1-2;31:cut+1-3;32:voters+1,2,3,4,5", Wrong: threeOfFive + "&do=30:voters+1,2,3,4,5",
}}

var (
	loadedSnapshot event = func(was, now page.World) bool {
		return slices.ContainsFunc(now.Servers, func(s page.Server) bool {
			return was.Servers[s.ID-1].State == "down" && s.State != "down" && s.Snapshot > 0
		})
	}
	writtenElsewhere event = func(was, now page.World) bool { return callEnds(isWrite)(was, now) && arrived(now).From != 1 }

	// These happen at server 1, the old leader.
	readWaits   = atServer(func(was, now page.Server) bool { return now.ID == 1 && now.Reads > was.Reads })
	readRefused = atServer(func(was, now page.Server) bool { return now.ID == 1 && was.Reads > 0 && now.State != "leader" })
	steppedDown = atServer(func(was, now page.Server) bool { return now.ID == 1 && was.State == "leader" && now.State != "leader" })
)

// skippedDuplicate reports whether a server has recognised a retry of the append, and so still holds one bar.
func skippedDuplicate(s page.Server) bool {
	return s.Data["x"] == "bar" && slices.ContainsFunc(s.Log, func(e page.Entry) bool { return e.Repeated })
}

// grewWithout2And3 reports whether server 1's entry 2, which makes all five servers voters, has reached only servers 4 and 5.
func grewWithout2And3(w page.World) bool {
	return len(w.Servers[0].Voters) == 5 && slices.Equal(holders(w, 2, 1), []int{1, 4, 5})
}

// missedTheOldLeader tells the visitor what went wrong, in the lessons in which server 1 must get a read
// after another leader's write. It returns "" if the run can still solve the lesson.
func missedTheOldLeader(run []page.Frame) string {
	run = partitioned.since(run)
	written := writtenElsewhere.since(run)
	switch {
	case readWaits.in(written):
		return ""
	case steppedDown.in(run):
		return "Server 1 has stepped down. Before that happens, a write must complete at the new leader, and the read must reach server 1. Press Start again."
	case callBegins(isRead).in(run) && !callBegins(isRead).in(written):
		return "This read began before a write completed on the new leader, so the old value is a correct answer. Write first, and wait for “OK”."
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
		return "Server 2 or 3 has heard of the change, so there is only one majority. Press Start again, and first disconnect both from server 1."
	case len(leaders(run)) > 1 && !changed(servers[0]):
		return "There is a new leader, and server 1 has not changed the voters. It must still reach servers 4 and 5, and be asked right after the cuts. Press Start again."
	}
	return ""
}
