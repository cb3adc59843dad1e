package judge

import (
	"fmt"
	"reflect"
	"regexp"
	"strconv"
	"strings"

	"raftkv/part5-dedup/kvservice"
	raft "raftkv/part8-membership"
	"raftkv/rafttest"
	"raftkv/rafttest/program"
)

// This file puts servers, messages and commands into the words that failures and traces use.

// who is the value of votedFor or leaderID.
type who int

func (id who) String() string {
	if id == 0 {
		return "None"
	}
	return fmt.Sprint("server ", int(id))
}

// servers reads "servers 2, 3 and 4".
type servers []int

func (ids servers) String() string {
	names := rafttest.Map(ids, strconv.Itoa)
	switch len(names) {
	case 0:
		return "no server"
	case 1:
		return "server " + names[0]
	}
	return "servers " + strings.Join(names[:len(names)-1], ", ") + " and " + names[len(names)-1]
}

// role reads "a follower" or "the leader".
type role string

func (r role) String() string {
	if r == "leader" {
		return "the leader"
	}
	return "a " + string(r)
}

// standing reads "a follower in term 3".
func standing(s rafttest.Status) phrase { return phrasef("%v in term %d", role(s.State), s.Term) }

// mostTerms is how many entries of a log a failure lists.
const mostTerms = 12

// logOf describes entries by their terms.
func logOf[N int | ~uint64](terms []N) phrase {
	switch n := len(terms); {
	case n == 0:
		return phrasef("no entries")
	case n == 1:
		return phrasef("one entry of term %d", terms[0])
	case n > mostTerms:
		return phrasef("%d entries that end in terms %v", n, terms[n-mostTerms/2:])
	}
	return phrasef("entries of terms %v", terms)
}

// snapshotEnd is the last entry that a snapshot covers.
type snapshotEnd struct{ index, term int }

func (e snapshotEnd) String() string {
	if e == (snapshotEnd{}) {
		return "no snapshot"
	}
	return fmt.Sprintf("a snapshot up to entry %d of term %d", e.index, e.term)
}

func describeTimer(name string, action rafttest.TimerAction) phrase {
	switch action {
	case rafttest.RestartTimer:
		return phrasef("it restarts its %s timer", name)
	case rafttest.StopTimer:
		return phrasef("it stops its %s timer", name)
	default:
		return phrasef("it leaves its %s timer alone", name)
	}
}

// introducedIn has the first lab of each message field that lab 1 lacks.
var introducedIn = map[string]string{
	"LastLogIndex": "part2", "LastLogTerm": "part2", "PrevLogIndex": "part2", "PrevLogTerm": "part2",
	"Entries": "part2", "LeaderCommit": "part2", "MatchIndex": "part2",
	"ConflictIndex": "part3", "ConflictTerm": "part3", "Round": "part7", "Configuration": "part8", "Transfer": "part8",
}

// hasField reports whether the student's messages have a field. The judge uses the types of later labs.
func (t *T) hasField(message, name string) bool {
	if message == "AppendEntriesReply" && name == "AskedTerm" {
		return !t.logless
	}
	return t.since(introducedIn[name])
}

// describeMessage returns a message's type and fields. It includes fields that are zero, because they may have
// been forgotten, but leaves out those that say nothing, such as a LeaderID that names the sender.
func (t *T) describeMessage(from int, body any) string {
	v := reflect.ValueOf(body)
	if v.Kind() != reflect.Struct {
		return rafttest.Describe(body) // from a Raft in another language
	}
	var fields []string
	for f, value := range v.Fields() {
		text := ""
		switch f.Name {
		case "Entries":
			text = describeEntries(value)
		case "Data":
			text = fmt.Sprintf("%d bytes of Data", value.Len())
		case "Configuration":
			text = describeConfiguration(value.Interface().(raft.Configuration))
		case "LeaderID", "CandidateID":
			if int(value.Uint()) != from {
				text = fmt.Sprint(f.Name, "=", value.Uint())
			}
		case "ConflictIndex", "ConflictTerm", "Transfer":
			if !value.IsZero() {
				text = fmt.Sprint(f.Name, "=", value)
			}
		default:
			text = fmt.Sprint(f.Name, "=", value)
		}
		if text != "" && t.hasField(v.Type().Name(), f.Name) {
			fields = append(fields, text)
		}
	}
	return fmt.Sprintf("%s (%s)", strings.TrimSuffix(v.Type().Name(), "Args"), strings.Join(fields, ", "))
}

// describeEntries describes the field Entries of any lab.
func describeEntries(list reflect.Value) string {
	terms, configuration := make([]int, list.Len()), ""
	for i := range terms {
		terms[i] = int(list.Index(i).FieldByName("Term").Uint())
	}
	later, _ := list.Interface().([]raft.LogEntry)
	for _, e := range later {
		if e.Kind == raft.EntryConfiguration {
			configuration = ", carrying " + describeConfiguration(e.Configuration)
		}
	}
	return logOf(terms).String() + configuration
}

// describeDelivery describes the step in which a server receives a message.
func (t *T) describeDelivery(p program.Packet) string {
	return fmt.Sprintf("receives %s from server %d", t.describeMessage(p.From, p.Body), p.From)
}

var plainKey = regexp.MustCompile(`^\w{1,20}$`)

// keyName returns a key, in quotes only if it needs them.
func keyName(key string) string {
	if plainKey.MatchString(key) {
		return key
	}
	return quoted(key)
}

// endRunes is how much of each end of a long value is shown.
const endRunes = 30

// quoted returns a value in quotes. Of a long value it keeps both ends, because appends change only the end.
func quoted(value string) string {
	if runes := []rune(value); len(runes) > 3*endRunes {
		return fmt.Sprintf("%q…%q (%d bytes)", string(runes[:endRunes]), string(runes[len(runes)-endRunes:]), len(value))
	}
	return strconv.Quote(value)
}

// quotedBeside is like quoted, for a value that a failure compares with another. If they first differ in the part
// that quoted leaves out, it shows that place instead of the ends.
func quotedBeside(value, other string) string {
	runes, others := []rune(value), []rune(other)
	same := 0
	for same < min(len(runes), len(others)) && runes[same] == others[same] {
		same++
	}
	if len(runes) <= 3*endRunes || same < endRunes || same >= len(runes)-endRunes {
		return quoted(value)
	}
	return fmt.Sprintf("…%q… (%d bytes, shown around the first difference)", string(runes[same-endRunes:same+endRunes]), len(value))
}

// stored says what a store holds for a key.
func stored(data map[string]string, key string) string {
	value, found := data[key]
	return keyState(key, value, found)
}

// storedBeside is like stored, for a store that a failure compares with another.
func storedBeside(data, other map[string]string, key string) string {
	if value, found := data[key]; found {
		return keyName(key) + " is " + quotedBeside(value, other[key])
	}
	return stored(data, key)
}

func keyState(key, value string, found bool) string {
	if !found {
		return keyName(key) + " does not exist"
	}
	return keyName(key) + " is " + quoted(value)
}

// words is a command, written like a call.
type words kvservice.Command

func (cmd words) String() string {
	text := fmt.Sprintf("%s(%s, %s)", cmd.Kind, keyName(cmd.Key), quoted(cmd.Value))
	if cmd.Kind == kvservice.CommandGet {
		text = fmt.Sprintf("get(%s)", keyName(cmd.Key))
	}
	if cmd.Kind == kvservice.CommandCAS {
		text = fmt.Sprintf("CAS(%s, compare %s, value %s)", keyName(cmd.Key), quoted(cmd.CompareValue), quoted(cmd.Value))
	}
	if cmd.ClientID != 0 {
		text += fmt.Sprintf(" (client %d, request %d)", cmd.ClientID, cmd.RequestID)
	}
	return text
}

// response is what a client has received. The zero value means that the client is still waiting.
type response rafttest.Answer

func (r response) String() string { return r.beside(r).String() }

// comparedResponse is a response that a failure compares with another one, which has the value other.
type comparedResponse struct {
	response
	other string
}

func (r response) beside(other response) comparedResponse { return comparedResponse{r, other.Value} }

func (r comparedResponse) String() string {
	switch {
	case r.Result == "":
		return "no response"
	case r.Result != rafttest.OK:
		return "the response " + string(r.Result)
	case r.Found:
		return "the response OK, with the value " + quotedBeside(r.Value, r.other)
	case r.Value != "":
		return "the response OK, with the value " + quotedBeside(r.Value, r.other) + " but marked as not found"
	}
	return "the response OK, saying that the key was not found"
}

// success is the response that carries a result.
func success(r kvservice.Result) response { return response{rafttest.OK, r.ResultValue, r.ResultFound} }

// responseOf returns the response that a request to a single service has received so far.
func responseOf(answer func() (rafttest.Result, kvservice.Result, bool)) response {
	status, result, _ := answer()
	return response{status, result.ResultValue, result.ResultFound}
}

// statusOf describes a response whose result does not matter.
func statusOf(status rafttest.Result) string {
	if status == "" {
		return "no response"
	}
	return "the response " + string(status)
}

// errorOf describes the outcome of a request for a membership change.
func errorOf(err error) string {
	if err == nil {
		return "it accepts the request"
	}
	return fmt.Sprintf("it refuses with the error %q", err)
}
