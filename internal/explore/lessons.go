package explore

import (
	"cmp"
	"fmt"
	"slices"

	"raftkv/cmd/raftkv/page"
)

// Lesson is a task for a visitor of the page.
type Lesson struct {
	Number      int // its address, as in lesson=7. Links exist, so it never changes.
	Title, Task string
	Hint        string // the idea
	Steps       []Step // what to press. TestBrowserLessons reads them on the page, and does as they say.
	Done        string // what the visitor has seen, when the task is done
	Begin       string // the link with which it begins

	// Both look at a run up to a moment. missed says what has gone another way than the task needs;
	// "" if nothing has.
	solved func(run []page.Frame) bool
	missed func(run []page.Frame) string

	Way, Wrong string // two links: one solves the task, and one seems to
}

// Step is one instruction of a lesson's solution. Each step that does not wait gives the next order of the lesson's Way.
type Step struct {
	Text  string
	Waits bool

	until func(run []page.Frame) bool // whether the awaited event is the run's last step; nil if the lesson ends with it
}

// MarshalText gives the page only the step's text. The page learns from [Run.Awaited] which steps wait.
func (s Step) MarshalText() ([]byte, error) { return []byte(s.Text), nil }

// press returns the step of pressing one of a server's own buttons, and choose that of choosing from its menu.
func press(server int, button string) Step {
	return Step{Text: fmt.Sprintf("At server %d, press %s.", server, button)}
}

func choose(server int, item string) Step { return press(server, "••• and then "+item) }

// await returns the step of waiting for an event. The reader recognises the event by the quoted words.
func await(words string, until func(run []page.Frame) bool) Step {
	return Step{Text: "Press Next until the page says “" + words + "”.", Waits: true, until: until}
}

// awaited returns the value of [Run.Awaited].
func (l Lesson) awaited(run []page.Frame) map[int][]int {
	frames := map[int][]int{}
	for number, step := range l.Steps {
		if step.Waits {
			frames[number] = []int{}
		}
		for i := range run {
			if step.until != nil && step.until(run[:i+1]) {
				frames[number] = append(frames[number], i)
			}
		}
	}
	return frames
}

// LessonNumbered returns the lesson with a number; nil if there is none.
func LessonNumbered(number int) *Lesson {
	if i := slices.IndexFunc(Lessons, func(l Lesson) bool { return l.Number == number }); i >= 0 {
		return &Lessons[i]
	}
	return nil
}

// Remark is what a lesson says about a wrong way, from one frame up to the next remark.
type Remark struct {
	At   int
	Text string // "" ends the remark before

	StartAgain bool `json:",omitzero"` // the run is a dead end, so the page makes that button the primary one
}

// unfinished is the remark at the end of a run in which nothing has gone wrong, but too little was done.
const unfinished = "The run has ended with the task unfinished. Do something now, or press Start again. For help, press the button beside the task."

// judge returns the first frame at which a lesson is solved, or 0, and the remarks before that frame.
func (l Lesson) judge(run []page.Frame) (solved int, remarks []Remark) {
	said, stuck := "", ""
	for i := range run {
		if l.solved(run[:i+1]) {
			return i, remarks
		}
		stuck = cmp.Or(stuck, deadEnd(run[:i+1]))
		text := cmp.Or(stuck, l.missed(run[:i+1]))
		if text == "" && i == len(run)-1 {
			text = unfinished
		}
		if text != said {
			remarks, said = append(remarks, Remark{i, text, stuck != ""}), text
		}
	}
	return 0, remarks
}

// deadEnd returns a remark if the last step of a run has spoilt it for any lesson.
func deadEnd(run []page.Frame) string {
	for i, now := range latest(run).Servers {
		if was := run[max(len(run)-2, 0)].World.Servers[i]; was.State == "down" && now.Term < was.Term {
			return fmt.Sprintf("Server %d has forgotten what it promised the others, so Raft’s guarantees no longer hold. "+
				"Servers get a disk only in part 3. Press Start again, and solve this task without a restart.", now.ID)
		}
	}
	return when(turns(run, "broken"), "The run has stopped before the task was done. Press Start again.")
}

// when returns a text if a condition holds.
func when(condition bool, text string) string {
	if condition {
		return text
	}
	return ""
}

// With this seed server 1 wins, and a client asks server 1 first. So no request makes a detour.
const (
	firstCandidate = "seed=5&at=1"
	firstLeader    = "seed=5&at=18"
)

// Steps that many lessons have.
var (
	pressSend   = Step{Text: "Press Send."}
	pressRepair = Step{Text: "Press Heal the network."}
	untilLeader = await("is now the leader", elected.justNow)
	untilDone   = Step{Text: "Press Next until the task is done.", Waits: true}

	loseTheAnswer = []Step{pressSend, await("is in flight", responseLeaves), {Text: "Beside “OK”, press Drop."}, untilDone}
)

// Lessons are all lessons, in the order in which the page offers them: a problem comes before its repair.
var Lessons = append([]Lesson{{
	Number: 1, Title: "Elect a new leader", Begin: "part=part1&" + firstLeader,
	Task:  "Server 1 is the leader. Make another server the leader without crashing anything or cutting any connections.",
	Hint:  "A server asks for votes when its election timeout expires. You can make it time out early from its ••• menu.",
	Steps: []Step{choose(3, "Time out"), untilDone},
	Done:  "All it takes is a newer term. Server 1 stepped down as soon as it saw that term in a message.",
	solved: func(run []page.Frame) bool {
		now := leaders(run[len(run)-1:])
		return len(now) == 1 && !now[1] && !harmed(run)
	},
	missed: func(run []page.Frame) string {
		return when(harmed(run), "You have crashed a server or cut a connection. That can produce a new leader, but the task rules it out. Press Start again.")
	},
	Way: "part=part1&seed=5&do=18:timeout+3", Wrong: "part=part1&seed=5&do=18:crash+1",
}, {
	Number: 2, Title: "A split vote", Begin: "part=part1&" + firstCandidate,
	Task:  "Server 1 has just asked for votes. Arrange for each server to get exactly one vote, so that nobody wins.",
	Hint:  "Each server has one vote per term, and a candidate always votes for itself.",
	Steps: []Step{choose(2, "Time out"), choose(3, "Time out"), untilDone},
	Done:  "This is a split vote: each server has voted for itself, so it refuses the others. Election timeouts are random, so it is unlikely to keep happening.",
	solved: func(run []page.Frame) bool {
		now := latest(run).Servers
		return askedForVote(alreadyVoted).justNow(run) &&
			!slices.ContainsFunc(now, func(s page.Server) bool { return s.State != "candidate" || s.Term != now[0].Term })
	},
	missed: func(run []page.Frame) string {
		return when(askedForVote(granted).in(run), "One server has voted for another, so the vote is not split. All three must ask before any request arrives. Press Start again.")
	},
	Way: "part=part1&seed=5&do=1:timeout+2;2:timeout+3", Wrong: "part=part1&seed=5&do=1:timeout+2",
}, {
	Number: 3, Title: "Two out of three", Begin: "part=part2&" + firstLeader,
	Task:  "Crash a server, then send a command and get it committed.",
	Hint:  "Two out of three is a majority. If you crash the leader, wait for a new one before sending the command.",
	Steps: []Step{press(3, "Crash"), pressSend, untilDone},
	Done:  "The entry is in two of the three logs. That is a majority, so the leader does not need the third server.",
	solved: func(run []page.Frame) bool {
		now := latest(run)
		return down(now) == 1 && atServer(func(was, s page.Server) bool {
			for index := was.Commit + 1; s.State == "leader" && index <= s.Commit; index++ { // a new leader commits several
				ids := holders(now, index, s.Log[index-1].Term)
				if isCommand(s.Log[index-1]) && len(ids) == 2 && now.Servers[ids[0]-1].State != "down" && now.Servers[ids[1]-1].State != "down" {
					return true
				}
			}
			return false
		}).justNow(run)
	},
	missed: func(run []page.Frame) string {
		if down(latest(run)) > 1 {
			return "Too many servers are down: there is no majority left, so nothing can be committed. Press Start again, and crash only one."
		}
		return when(lastCommitted(latest(run)) > 0, "A command is committed, but the task needs one that is sent and committed while a server is down.")
	},
	Way: "part=part2&seed=5&do=18:crash+3;19:submit+x=bar", Wrong: "part=part2&seed=5&do=18:submit+x=bar;40:crash+3",
}, {
	Number: 4, Title: "One out of three", Begin: "part=part4&" + firstLeader,
	Task:  "Crash two servers, then have a client send a request. What does the client hear within a second?",
	Hint:  "Send the request after both crashes, then let time pass.",
	Steps: []Step{press(2, "Crash"), press(3, "Crash"), pressSend, untilDone},
	Done:  "It gets no result. A lone server cannot know what the other two have decided without it.",
	solved: func(run []page.Frame) bool {
		now := latest(run)
		return slices.ContainsFunc(calls(now), func(c page.Call) bool { return c.Ended == 0 && now.Now-c.Began > 1000 && twoDownSince(run, c.Began) })
	},
	missed: func(run []page.Frame) string {
		return when(allAnswered(latest(run)), "The client got its response, because a majority was still running. Send a request while two servers are down.")
	},
	Way: "part=part4&seed=5&do=18:crash+2;19:crash+3;20:A+put+x+1", Wrong: "part=part4&seed=5&do=18:crash+2;19:A+put+x+1",
}, {
	Number: 5, Title: "Written but not committed", Begin: "part=part2&" + firstLeader,
	Task: "Make an entry disappear from a log.",
	Hint: "An isolated leader still appends the commands it receives, but cannot commit them.",
	Steps: []Step{
		choose(1, "Isolate"), pressSend, untilLeader, pressRepair, untilDone,
	},
	Done: "The entry was never committed, so no client had been promised anything. The client must resend the command.",
	solved: func(run []page.Frame) bool {
		return atServer(func(was, now page.Server) bool {
			first := firstRemoved(was, now)
			wasCommitted := func(s page.Server) bool { return s.Commit >= first && hasEntry(s, first, was.Log[first-1].Term) }
			return first > 0 && slices.ContainsFunc(was.Log[first-1:], isCommand) &&
				!ever(run, func(f page.Frame) bool { return slices.ContainsFunc(f.World.Servers, wasCommitted) })
		}).justNow(run)
	},
	missed: func(run []page.Frame) string {
		switch now := latest(run); {
		case lastCommitted(now) > 0 && !conflict(now):
			return "This entry is committed, so every later leader will have it. Isolate the leader before it gets a command."
		case healed.in(run) && len(requests(run)) == 0 && !atServer(func(_, s page.Server) bool { return slices.ContainsFunc(s.Log, isCommand) }).in(run):
			return "The leader got no command while it was isolated, so it has no entry to lose. Press Start again."
		}
		return ""
	},
	Way: "part=part2&seed=5&do=18:isolate+1;19:submit+x=bar;60:heal", Wrong: "part=part2&seed=5&do=18:isolate+1;60:heal",
}, {
	Number: 6, Title: "The election restriction", Begin: "part=part2&" + firstLeader,
	Task: "Make server 3 ask for votes while it is missing a committed entry. Who refuses, and why?",
	Hint: "Isolate server 3 so that it misses a write. Once reconnected, it must ask before the leader sends it the entry.",
	Steps: []Step{
		choose(3, "Isolate"), pressSend, await("commits it", committed.justNow), pressRepair,
		choose(3, "Time out"), untilDone,
	},
	Done: "A server refuses a candidate whose log is behind its own: an older last term, or the same last term and fewer entries. That is why no server can win without the committed entries.",
	solved: func(run []page.Frame) bool {
		return lacksCommitted(latest(run), 3) &&
			askedForVote(func(candidate int, voter page.Server) bool { return candidate == 3 && voter.VotedFor == 0 }).justNow(run)
	},
	missed: func(run []page.Frame) string {
		if askedForVote(func(candidate int, voter page.Server) bool { return candidate == 3 && granted(3, voter) }).in(run) {
			return "Server 3 received a vote because its log was not behind the voter's log. Press Start again."
		}
		now := latest(run)
		return when(lastCommitted(now) > 0 && !lacksCommitted(now, 3),
			"Server 3 has every committed entry. It must miss a write and ask for votes before it catches up.")
	},
	Way: "part=part2&seed=5&do=18:isolate+3;19:submit+x=bar;26:heal;27:timeout+3", Wrong: "part=part2&seed=5&do=18:isolate+3;19:heal;20:timeout+3",
}, {
	Number: 8, Title: "A retry appends twice", Begin: "part=part4&seed=5&at=14",
	Task:  "Part 4 does not remember which requests it has seen. Have a client append “bar” to x just once, and drop the response so that x becomes “barbar”.",
	Hint:  "Send the request and press Next until the response “OK” is in flight. Then drop that response.",
	Steps: loseTheAnswer,
	Done:  "The client got no response, so it retried, and part 4 appended a second time. The next lesson shows the fix.",
	solved: func(run []page.Frame) bool {
		return holds(latest(run), "barbar") && retriedOneAppend(run)
	},
	missed: missedTheAnswer,
	Way:    "part=part4&seed=5&do=14:A+append+x+bar;21:message+lose+35", Wrong: "part=part4&seed=5&do=14:A+append+x+bar;40:A+append+x+bar",
}, {
	Number: 7, Title: "A safe retry", Begin: "part=part5&" + firstLeader,
	Task:  "These servers remember the requests they have carried out. Append “bar” to x. Drop the response “OK”. In the end, x must hold one bar, and the client must know it.",
	Hint:  "Send the request and press Next until the response is in flight. Every message in flight has a Drop button.",
	Steps: loseTheAnswer,
	Done:  "The client retried with the same request number, “A 1”. The server recognised it and did not append again.",
	solved: func(run []page.Frame) bool {
		now := latest(run)
		return holds(now, "bar") && slices.ContainsFunc(calls(now), func(c page.Call) bool { return c.Duplicate }) && retriedOneAppend(run)
	},
	missed: missedTheAnswer,
	Way:    "part=part5&seed=5&do=18:A+append+x+bar;26:message+lose+42", Wrong: "part=part5&seed=5&do=18:A+append+x+bar;19:message+lose+33",
}, {
	Number: 9, Title: "Two leaders", Begin: "part=part1&" + firstLeader,
	Task:  "Make two servers believe that they are the leader at the same time. Is that a bug?",
	Hint:  "In this part, a leader steps down only when it hears of a newer term. Make sure that it hears nothing.",
	Steps: []Step{choose(1, "Isolate"), untilDone},
	Done:  "It is not a bug. Their terms differ, and a majority has moved on to the newer term, so the old leader cannot decide anything.",
	solved: func(run []page.Frame) bool {
		servers := latest(run).Servers
		return len(leaders(run[len(run)-1:])) == 2 && slices.ContainsFunc(servers, func(old page.Server) bool {
			ahead := slices.DeleteFunc(slices.Clone(servers), func(s page.Server) bool { return s.Term <= old.Term })
			return old.State == "leader" && 2*len(ahead) > len(servers)
		})
	},
	missed: func(run []page.Frame) string {
		return when(len(leaders(run)) > 1, "There is a new leader, but the old one has crashed or has heard of the new term. It must keep running but hear nothing. Press Start again.")
	},
	Way: "part=part1&seed=5&do=18:isolate+1", Wrong: "part=part1&seed=5&do=18:crash+1",
}, {
	Number: 10, Title: "Five servers, two failures", Begin: "part=part4&seed=1&servers=5&at=60",
	Task:  "Crash the leader and one more of the five servers. Then show that a client can still get a response.",
	Hint:  "The three remaining servers must elect a leader before the client can get its response.",
	Steps: []Step{press(4, "Crash"), press(2, "Crash"), untilLeader, pressSend, untilDone},
	Done:  "Three out of five is a majority. Six servers would still tolerate only two failures.",
	solved: func(run []page.Frame) bool {
		return down(latest(run)) == 2 && callEnds(func(c page.Call) bool { // a third server may have been down for a while
			return !ever(run, func(f page.Frame) bool { return f.World.Now >= c.Began && down(f.World) < 2 })
		}).justNow(run) && leaderCrashed.in(run)
	},
	missed: func(run []page.Frame) string {
		if down(latest(run)) > 2 {
			return "Too many servers are down: a majority of five is three. Restart one."
		}
		return when(allAnswered(latest(run)), "The client got its response before the leader and one more server were down. Crash both, then send again.")
	},
	Way: "part=part4&seed=1&servers=5&do=60:crash+4;61:crash+2;62:A+append+x+bar", Wrong: "part=part4&seed=1&servers=5&do=60:crash+4;61:crash+5;62:crash+1;63:A+append+x+bar",
}, {
	Number: 12, Title: "A server that votes twice", Begin: "bug=double-vote&part=part1&" + firstCandidate,
	Task:   "This code has a bug: a server does not check whether it has already voted. Use it to break one of Raft’s rules.",
	Hint:   "Nothing goes wrong with a single candidate. Server 1 has just asked for votes, so add a second candidate right away.",
	Steps:  []Step{choose(3, "Time out"), untilDone},
	Done:   "One server has voted for two candidates in the same term. When a vote can be given twice, both candidates can collect a majority, and the term has two leaders. The safety checker stops the run before that.",
	solved: atServer(votesTwice).justNow,
	missed: func(run []page.Frame) string {
		return when(wonUnopposed(run),
			"There was one candidate, so no server was asked twice, and the bug did no harm. Press Start again.")
	},
	Way: "bug=double-vote&part=part1&seed=5&do=1:timeout+3", Wrong: "bug=double-vote&part=part1&seed=5&do=1:timeout+1",
}, {
	Number: 11, Title: "A vote survives a crash", Begin: "part=part3&" + firstCandidate,
	Task: "Server 2 votes, crashes and restarts. What does it say when another server asks for its vote in the same term?",
	Hint: "You need a second candidate in term 1. Crash server 2 after the first request reaches it but before the second does.",
	Steps: []Step{
		choose(3, "Time out"), await("Server 2 votes", server2Votes.justNow),
		press(2, "Crash"), press(2, "Restart"), untilDone,
	},
	Done: "The server saved its vote to disk before sending it. If it could vote twice, there could be two leaders in one term.",
	solved: func(run []page.Frame) bool {
		voter := latest(run).Servers[1]
		return server2Refuses.justNow(run) && ever(run, func(f page.Frame) bool {
			s := f.World.Servers[1]
			return s.State == "down" && s.Term == voter.Term && s.VotedFor == voter.VotedFor
		})
	},
	missed: func(run []page.Frame) string {
		switch {
		case server2Refuses.in(run):
			return "Server 2 has refused, but it has not crashed since its vote. Press Back to the vote, then crash and restart it."
		case wonUnopposed(run):
			return "The election is over, and there was only one candidate to ask server 2. Press Start again, and make a second one."
		}
		return ""
	},
	Way: "part=part3&seed=5&do=1:timeout+3;3:crash+2;4:restart+2", Wrong: "part=part3&seed=5&do=1:timeout+3;2:crash+2;3:restart+2",
}}, laterLessons...)

var (
	server2Votes   = askedForVote(func(candidate int, voter page.Server) bool { return voter.ID == 2 && granted(candidate, voter) })
	server2Refuses = askedForVote(func(candidate int, voter page.Server) bool {
		return voter.ID == 2 && voter.VotedFor != 2 && alreadyVoted(candidate, voter)
	})
)

// wonUnopposed reports whether there has been a leader, and no candidate other than server 1.
func wonUnopposed(run []page.Frame) bool {
	return elected.in(run) && !atServer(func(_, now page.Server) bool { return now.ID != 1 && now.State == "candidate" }).in(run)
}

// theAppend is the request of the lessons in which an answer must get lost.
const theAppend = "append x bar"

// retriedOneAppend reports whether the only request of a run is client A's append, and the client
// has sent it again for lack of a response. A copy that the network has made is no retry.
func retriedOneAppend(run []page.Frame) bool {
	all, copies := requests(run), 0
	for _, f := range run {
		if slices.ContainsFunc(f.World.Messages, func(m page.Message) bool { return m.Kind == "request" && m.Arrived <= f.World.Now }) {
			copies++
		}
	}
	if len(all) != 1 || all[0].Text != theAppend || !ever(run, clientTimesOut) {
		return false
	}
	byA := latest(run).Clients[0].Calls
	return len(byA) == 1 && byA[0].Began == all[0].Began && copies > 1 && copies <= byA[0].Attempts
}

// missedTheAnswer is the remark of the lessons in which an answer must get lost.
func missedTheAnswer(run []page.Frame) string {
	switch all := requests(run); {
	case len(all) == 0:
		return ""
	case len(all) > 1:
		return "That is a second request, with its own number. The task needs a single request that the client retries by itself. Press Start again."
	case all[0].Text != theAppend:
		return "The task needs the request “append x bar”. Press Start again."
	case lost("request").in(run) && longestLog(latest(run)) == longestLog(lost("request").since(run)[0].World) && !lost("answer").in(run):
		return "You have dropped the request, so the store has done nothing yet. When the client retries, drop the response."
	}
	return when(answered(latest(run)), "The response has arrived, so the client has no reason to retry. Press Back until “OK” is in flight, and drop it.")
}
