package judge

import (
	"slices"
	"strings"

	"raftkv/rafttest"
)

// The table of the situations that the walks must reach. It follows from the rules of Raft, and not from known
// mistakes: it combines each event that a server can get with each fact on which the right reaction depends.
// facts_test.go says which cells an event is in, and TestWalksReachEveryCell counts them.

// A cell has the name of its section, and one value of each of the section's columns.
type cell []string

func (c cell) String() string { return strings.Join(c, "; ") }

// is reports whether the cell has a value of each list. The values of a list are separated by "|".
func (c cell) is(lists ...string) bool {
	return !slices.ContainsFunc(lists, func(list string) bool {
		return !slices.ContainsFunc(values(list), func(v string) bool { return slices.Contains(c, v) })
	})
}

func values(list string) []string { return strings.Split(list, "|") }

const (
	voteRequests   = "RequestVote|PreVote"
	leaderRequests = "AppendEntries|InstallSnapshot"
	voteReplies    = "vote given|vote refused"
	preVoteReplies = "pre-vote given|pre-vote refused"
	leaderReplies  = "entries accepted|entries refused|snapshot reply"
	allRequests    = voteRequests + "|" + leaderRequests
	allReplies     = voteReplies + "|" + preVoteReplies + "|" + leaderReplies
	localEvents    = "election timer|heartbeat timer|contact timer|command|read|compaction|change|crash|saved"

	requestTerms = "older term|same term|newer term"
	replyTerms   = "in time|late|older term|older request|newer term" // an older request is refused with the present term

	followerRoles = "follower|follower with a running contact timer"
	leaderRoles   = "leader|an entry waits|a read waits|a new server catches up|a configuration waits|a snapshot is on its way"
	roles         = followerRoles + "|precandidate|candidate|" + leaderRoles + "|a save waits"

	// The server's log, compared with the end of the log that a message describes.
	lengths   = "shorter|as long|longer"
	lastTerms = "older last term|same last term|newer last term"
	conflicts = "conflicts with an older term|conflicts with a newer term" // at the last index that both have

	voterLists  = "only voters|old voters|new voters"
	voterCounts = "1 voter|2 voters|3 voters|4 voters|5 or more voters"
	membership  = "with this server|without this server"

	decisions = "for a pre-vote|for an election|for a commit|for a read"

	writes = "put|append|cas"
)

// raftSections is the table of the labs of Raft. Each section has its name, and then its columns.
var raftSections = [][]string{
	{"roles", allRequests, requestTerms, roles},
	{"roles", allReplies, replyTerms, roles},
	{"roles", localEvents, roles},

	{"logs", leaderRequests, "same term|newer term", lengths, "agrees|" + conflicts, lastTerms},
	{"logs", "AppendEntries", "begins in the snapshot|begins in the log|begins at a conflict|begins after the log", lengths, "agrees|" + conflicts},
	{"logs", "AppendEntries", "nothing follows|the leader's entries follow|other entries follow", "commits less|commits within the message|commits beyond the message"},
	{"logs", "InstallSnapshot", "nothing follows|the leader's entries follow|other entries follow"},
	{"logs", "InstallSnapshot", "ends in the snapshot|ends in the applied entries|ends after them", "no snapshot yet|has a snapshot"},
	{"logs", voteRequests, lengths, lastTerms, "ends with an entry|ends with the snapshot"},
	{"votes", voteRequests, requestTerms, "has not voted|has voted for the sender|has voted for another server", "log is ahead|log is not ahead"},

	// A reply of the one server that is missing for a decision. Its number is the index or the round that it names.
	{"last reply", leaderReplies, "same term|older term|older request", "for a commit|for a read|for a new server", "number is high enough|number is too low"},
	{"snapshots", "snapshot reply", "names the latest snapshot|names an earlier snapshot"},
	{"last reply", voteReplies + "|" + preVoteReplies, "in time|late|older term|older request"},

	{"voters", allRequests + "|" + allReplies + "|compaction|crash", voterLists, membership},
	{"voters", "election timer|heartbeat timer|contact timer|command|read|change|saved", voterLists, voterCounts, membership},
	{"majorities", decisions, voterLists, voterCounts, membership, "one short|only the other side is short"},
	{"overlaps", decisions, "only adds|only removes|adds and removes", "old voters are short|new voters are short"},
}

// serviceSections is the table of a service, which has no role and no voters.
var serviceSections = [][]string{
	{"requests", "get|" + writes, "first copy|copy of a waiting request|copy of the latest executed|copy of an earlier one", "leads|does not lead"},
	{"entries", "get|" + writes, "first copy|copy of the latest executed|copy of an earlier one", "key is missing|value is empty|key has a value", "its client waits here|its client does not wait here"},
	{"waits", "get|" + writes + "|empty entry|snapshot", "nothing waits|a request of this term waits|a request of an older term waits|a get waits"},
}

// firstLab has the lab that introduces a value. The other values are in all labs.
var firstLab = map[string]string{
	"part2": "logs|command|an entry waits|for a commit|log is ahead|number is high enough|number is too low",
	"part3": "crash|saved|a save waits",
	"part5": "copy of a waiting request|copy of the latest executed|copy of an earlier one",
	"part6": "InstallSnapshot|snapshot reply|compaction|a snapshot is on its way|begins in the snapshot|ends with the snapshot|snapshot",
	"part7": "PreVote|" + preVoteReplies + "|contact timer|read|follower with a running contact timer|precandidate|a read waits|for a read|for a pre-vote|a get waits",
	"part8": "overlaps|change|a new server catches up|a configuration waits|for a new server|old voters|new voters|without this server",
}

// cellsOf returns all cells of a lab, also the impossible ones.
func cellsOf(part string) (cells []cell) {
	var sections [][]string
	if part != "part4" && part != "part5" {
		sections = raftSections
	}
	if part >= "part4" {
		sections = slices.Concat(sections, serviceSections)
	}
	for _, columns := range sections {
		cells = append(cells, combine(rafttest.Map(columns, values)...)...)
	}
	for lab, list := range firstLab {
		cells = slices.DeleteFunc(cells, func(c cell) bool { return part < lab && c.is(list) })
	}
	return cells
}

// combine returns all cells that have one value of each column.
func combine(columns ...[]string) []cell {
	cells := []cell{nil}
	for _, column := range columns {
		var longer []cell
		for _, c := range cells {
			for _, value := range column {
				longer = append(longer, append(slices.Clip(c), value))
			}
		}
		cells = longer
	}
	return cells
}

// exclusion says why a correct cluster cannot cause the cells that have a value of each list.
type exclusion struct {
	labs   string // their numbers; "" means all
	lists  []string
	reason string
}

func (e exclusion) covers(part string, c cell) bool {
	return (e.labs == "" || strings.Contains(e.labs, strings.TrimPrefix(part, "part"))) && c.is(e.lists...)
}

func never(reason string, lists ...string) exclusion { return exclusion{"", lists, reason} }

func neverIn(labs, reason string, lists ...string) exclusion { return exclusion{labs, lists, reason} }

var impossible = []exclusion{
	never("a term has one leader", "roles", leaderRequests, "same term", leaderRoles),
	never("a server agrees only in the term of the request", "vote given|pre-vote given|entries accepted", "older request|newer term"),
	never("a reply is late if the server has left the role in which it asked", voteReplies, "in time", followerRoles+"|precandidate|"+leaderRoles),
	never("a reply is late if the server has left the role in which it asked", preVoteReplies, "in time", followerRoles),
	never("a reply is late if the server has left the role in which it asked", leaderReplies, "in time", followerRoles+"|precandidate"),
	never("a server asks for pre-votes in one term, and is a candidate in a later one", preVoteReplies, "in time|late", "candidate|"+leaderRoles),
	never("a candidate has not led its term yet", leaderReplies, "in time|late", "candidate"),
	neverIn("12", "without a crash or a quorum check, a leader leads to the end of its term", leaderReplies, "in time|late", "follower"),
	never("a leader has no election timer", "election timer", leaderRoles),
	never("only a leader has a heartbeat timer", "heartbeat timer", followerRoles+"|precandidate|candidate"),
	never("the contact timer fires before the election timer", "election timer", "follower with a running contact timer"),
	never("a timer fires only if it runs, and the contact timer ends before the election timer", "contact timer", "follower|precandidate|candidate"),
	never("Saved comes right after its Save, and a crash before it leaves the disk as it was before the event", "a save waits"),
	neverIn("1", "without logs, a follower accepts each request of its leader", "entries refused", "in time|late"),

	never("terms never fall along a log", "agrees", "shorter|as long", "newer last term"),
	never("terms never fall along a log", "agrees", "longer|as long", "older last term"),
	never("terms never fall along a log", "conflicts with an older term", "shorter|as long", "newer last term"),
	never("terms never fall along a log", "conflicts with a newer term", "longer|as long", "older last term"),
	never("two logs that end in the same term are both from that term's leader", conflicts, "same last term"),
	never("a log that reaches the end of a message also reaches its beginning", "begins after the log", "as long|longer"),
	never("logs that conflict at one index conflict at all later ones", "begins at a conflict", "agrees"),

	never("a server without a snapshot has no entry in it", "ends in the snapshot", "no snapshot yet"),
	never("a snapshot covers only committed entries", "snapshot reply", "for a commit", "number is high enough"),
	never("a new server must reach an entry of the present term", "snapshot reply", "for a new server", "older term|older request", "number is high enough"),
	never("a refusal confirms no index", "entries refused", "for a commit|for a new server", "number is high enough"),
	never("a refusal confirms no index", "snapshot reply", "older request", "for a new server", "number is high enough"),

	never("a single list of voters has no other side", "only voters", "only the other side is short"),
	never("the server's own voice is the majority", "1 voter", "with this server", "one short"),
	never("a server that is not among the old voters leads only after the joint configuration has begun, and "+
		"ends it with its first commit; before that commit it confirms no read", "majorities", "for a read", "old voters", "without this server"),
	never("each term begins with an empty entry, which ends the older waits", "waits", "get|"+writes, "a request of an older term waits"),
	never("a put or an append leaves its key in the store", "put|append", "copy of the latest executed|copy of an earlier one", "key is missing"),
	neverIn("78", "a get does not go through the log", "entries|waits", "get"),
	neverIn("78", "a get does not go through the log", "requests", "get", "does not lead|copy of a waiting request"),
}
