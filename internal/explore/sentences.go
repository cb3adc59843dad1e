package explore

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"raftkv/cmd/raftkv/page"
	"raftkv/internal/figure"
	"raftkv/rafttest"
)

// answers are the labels of a server's responses to a client.
var answers = map[rafttest.Result]string{
	rafttest.OK: "OK", rafttest.Duplicate: "duplicate: already carried out", rafttest.NotLeader: "not the leader", rafttest.FailedCommit: "outcome unknown",
}

// name returns the name of a server or a client, which are numbered as in page.Message.
func name(column int) string {
	if column < 0 {
		return "client " + ClientName(-column)
	}
	return fmt.Sprint("server ", column)
}

// quote tells that a message has arrived.
func quote(m page.Message) string {
	return fmt.Sprintf("%s to %s: “%s”.", sentence(name(m.From)), name(m.To), m.Text)
}

// answerLeaves tells of an answer that has just left a server, so that Next stops while the visitor
// can still lose it. It returns nil if there is none, and for a refusal.
func (e *explorer) answerLeaves() *page.Line {
	for _, m := range e.messages {
		if m.Kind == "answer" && m.Sent == e.world.Now && m.result != rafttest.NotLeader {
			text := fmt.Sprintf("Server %d’s response “%s” is in flight to %s.", m.From, m.Text, name(m.To))
			return &page.Line{Text: text, Since: m.Sent, Turn: "call", Server: m.From}
		}
	}
	return nil
}

// goesRound reports whether a client has already tried every server with its current request. Its further
// attempts only repeat what the visitor has seen, so Next passes over those that fail.
func (e *explorer) goesRound(client int) bool { return e.clients[client-1].attempts > e.servers }

// tellCall tells of a request or an answer at the end of its way.
func (e *explorer) tellCall(before page.World, m flight) *page.Line {
	line := &page.Line{Text: quote(m.Message), Since: m.Sent, Turn: "call", Server: m.To}
	if m.To < 0 {
		line.Dull = m.result == rafttest.NotLeader && e.goesRound(-m.To)
		return line
	}
	line.Dull = before.Servers[m.To-1].State != "leader" && e.goesRound(-m.From)
	if m.Arrived == 0 {
		line.Text = fmt.Sprintf("%s tries server %d, which is down.", sentence(name(m.From)), m.To)
	}
	return line
}

// tellRetry tells that a client has given up waiting for a server, and has sent its request again.
func (e *explorer) tellRetry(client int) *page.Line {
	text := sentence(name(-client)) + " has had no response, so it retries. It cannot tell whether its request was carried out."
	return &page.Line{Text: text, Since: e.world.Now, Turn: "call", Server: -client, Dull: e.goesRound(client)}
}

// hears tells of a message that a server got; nil if that is dull. If the server votes, or refuses or ignores
// the message, hears also returns a sentence on that, adds a box to the picture, and adds a refusal's reason to
// the reply's label.
func (e *explorer) hears(before page.Server, m flight) (line *page.Line, decision string) {
	if m.Kind == "beat" || m.Kind == "ack" {
		return nil, ""
	}
	x := figure.Exchange{Was: before, Now: e.world.Servers[m.To-1], From: m.From, Message: m.body}
	var reply flight
	for _, sent := range e.messages {
		if sent.Sent == e.world.Now && sent.From == m.To && sent.To == m.From && sent.ID > reply.ID {
			reply = sent
		}
	}
	x.Reply, x.Silent = reply.body, reply.body == nil && e.broken == ""
	note, reason := x.Decision()
	if reason != "" {
		reply.Text += ": " + reason
		e.messages[reply.ID] = reply
	}
	box := figure.Row{Frame: len(e.frames), Column: m.To, Decision: note != ""}
	if note == "" && m.Kind == "vote" && reply.Kind == "yes" {
		note = fmt.Sprint("votes for server ", m.From)
	}
	if note != "" {
		decision = fmt.Sprintf("Server %d %s.", m.To, note)
		box.Notes = []string{note}
		e.boxes = append(e.boxes, box)
	} else if why := x.Rejection(); why != "" {
		decision = fmt.Sprintf("Server %d %s.", m.To, why)
	}
	return &page.Line{Text: quote(m.Message), Since: m.Sent}, decision
}

// consequence adds to a line what has changed: who leads, what is committed, what was overwritten.
func (e *explorer) consequence(before page.World, line *page.Line) *page.Line {
	forced := e.timedOut
	e.timedOut = 0
	add := func(server int, turn, text string) {
		if line == nil {
			line = &page.Line{Since: e.world.Now}
		}
		line.Text, line.Turn, line.Server, line.Dull = strings.TrimSpace(line.Text+" "+text), turn, server, false
	}
	for i, now := range e.world.Servers {
		was := before.Servers[i]
		if was.State == "down" || now.State == "down" {
			e.story.Role(e.world.Servers, was, now, e.world.Now) // a crash and a restart have their own sentences
			continue
		}
		if removedItself(was, now) {
			add(now.ID, "follower", fmt.Sprintf("The new configuration is committed. Server %d is not in it, so it steps down.", now.ID))
		} else if was.State != now.State || was.Term != now.Term && now.State != "follower" {
			if role := e.story.Role(voters(e.world.Servers, was), was, now, e.world.Now); role != nil {
				if now.ID == forced || now.State == "leader" { // the cause has a sentence of its own
					role.Text = role.Detail
				}
				add(now.ID, cmp.Or(role.Turn, "candidate"), role.Text)
			}
		}
		if i := firstRemoved(was, now); i > 0 {
			add(now.ID, "overwritten", tellRemoved(was, now, i))
		}
		if now.State == "leader" && now.Commit > was.Commit {
			add(now.ID, "commit", fmt.Sprintf("A majority has acknowledged entry %d (term %d), so server %d commits it.", now.Commit, now.Log[now.Commit-1].Term, now.ID))
		}
		for _, told := range [][2]string{{"snapshot", e.tellSnapshot(was, now)}, {"read", tellReads(was, now)}, {"members", tellMembers(was, now)}} {
			if told[1] != "" {
				add(now.ID, told[0], told[1])
			}
		}
	}
	if text := e.tellStale(); text != "" {
		add(line.Server, "stale", text)
	}
	if e.broken != "" {
		return &page.Line{Text: e.tellBroken(before), Turn: "broken", Since: e.world.Now}
	}
	return line
}

// tellRemoved tells that a server has removed the entry at an index.
func tellRemoved(was, now page.Server, index int) string {
	old := was.Log[index-1]
	entry := fmt.Sprintf("entry %d (term %d, %s)", index, old.Term, old.Text)
	if index > len(now.Log) {
		return fmt.Sprintf("Server %d discards its %s.", now.ID, entry)
	}
	return fmt.Sprintf("Server %d replaces its %s with the leader’s (term %d).", now.ID, entry, now.Log[index-1].Term)
}

// tellBroken tells which rule the latest step has broken. It has its own words for the two cases that
// lessons show, and otherwise quotes the safety checker.
func (e *explorer) tellBroken(before page.World) string {
	rule, _, _ := strings.Cut(e.broken, ": ")
	how := ""
	for i, now := range e.world.Servers {
		was := before.Servers[i]
		if votesTwice(was, now) {
			first := cmp.Or(when(was.VotedFor == was.ID, "itself"), name(was.VotedFor))
			how = fmt.Sprintf("server %d has voted for both %s and server %d in term %d", now.ID, first, now.VotedFor, now.Term)
		}
		for _, other := range slices.Backward(e.world.Servers) {
			if n := other.Commit; now.State == "leader" && was.State != "leader" && n > 0 && other.Term < now.Term && !hasEntry(now, n, other.Log[n-1].Term) {
				entry := other.Log[n-1]
				how = fmt.Sprintf("server %d has won term %d without entry %d (term %d, %s), which server %d has committed", now.ID, now.Term, n, entry.Term, entry.Text, other.ID)
			}
		}
	}
	if how == "" { // the problem can also be a panic in a student's code
		return "The run stops. " + sentence(strings.ReplaceAll(e.broken, "(-, term", "(term")) + "."
	}
	return fmt.Sprintf("The rule “%s” is broken: %s.", rule, how)
}

// obey carries out an order, and tells it.
func (e *explorer) obey(words string) error {
	before := e.world
	verb, args, _ := strings.Cut(words, " ")
	if slices.Contains([]string{"next", "n", "second", "s", "run", "leader"}, verb) {
		return fmt.Errorf("%s: in a link, time passes by itself", words)
	}
	id, _ := strconv.Atoi(args[strings.LastIndex(args, " ")+1:])
	message := e.messages[id]
	e.said = ""
	if err := e.try(strings.Fields(words)); err != nil {
		return fmt.Errorf("%s: %w", words, err)
	}
	e.duplicating = strings.HasPrefix(words, "message double")
	e.look()
	e.duplicating = false
	text := fmt.Sprintf("You: %s.", words)
	switch verb {
	case "A", "B", "C":
		text = fmt.Sprintf("Client %s sends “%s”.", verb, args)
		if request, ok := strings.CutSuffix(args, fmt.Sprint(" to ", id)); ok && strings.Contains(request, " ") {
			text = fmt.Sprintf("Client %s sends “%s” to server %d.", verb, request, id)
		}
	case "voters":
		text = sentence(e.said) + "."
	case "submit":
		text = fmt.Sprintf("Server %d refuses the command: it is not the leader.", id)
		for i, s := range e.world.Servers {
			if n := len(s.Log); n > len(before.Servers[i].Log) {
				text = fmt.Sprintf("A client sends %s to server %d, which appends it as entry %d.", s.Log[n-1].Text, s.ID, n)
			}
		}
	case "cut":
		text = page.CutText([2]int{int(args[0] - '0'), int(args[len(args)-1] - '0')})
	case "crash", "restart":
		text = e.tellFault(before.Servers[id-1], verb)
	case "timeout":
		text, e.timedOut = fmt.Sprintf("You fire server %d’s election timer early.", id), id
	case "isolate":
		text = fmt.Sprintf("Server %d is isolated from the others. It does not know that.", id)
	case "heal":
		text = "All connections work again."
	case "lose":
		text = fmt.Sprintf("From now on, responses to client %s are dropped.", args)
	case "hear":
		text = fmt.Sprintf("Responses to client %s arrive again.", args)
	case "message":
		what := map[string]string{"lose": "drops", "delay": "delays", "double": "duplicates"}
		text = fmt.Sprintf("The network %s “%s” from %s to %s. The sender is not told.", what[strings.Fields(args)[0]], message.Text, name(message.From), name(message.To))
	}
	line := e.consequence(before, &page.Line{Text: text, Since: e.world.Now})
	line.Turn = cmp.Or(line.Turn, "fault")
	if verb == "crash" {
		line.Server = id
	}
	e.frame(line)
	return nil
}

// tellFault tells of an order to crash or to restart a server. was is that server before the order.
func (e *explorer) tellFault(was page.Server, verb string) string {
	switch now := e.world.Servers[was.ID-1]; {
	case was.State == "down" && verb == "crash":
		return fmt.Sprintf("Server %d is already down.", now.ID)
	case was.State != "down" && verb == "restart":
		return fmt.Sprintf("Server %d is already running.", now.ID)
	case verb == "crash" && e.part.hasMembers: // what is a majority depends on who counts
		return fmt.Sprintf("Server %d has crashed.", now.ID)
	case verb == "crash":
		return page.FaultText(e.world.Servers, now.ID, was.State, "down")
	case !e.part.hasDisk:
		return fmt.Sprintf("Server %d restarts. This part has no disk, so the server has forgotten everything.", now.ID)
	case now.Term < was.Term:
		return fmt.Sprintf("Server %d restarts in term %d, although it was in term %d before the crash.", now.ID, now.Term, was.Term)
	case now.Term == was.Term && was.VotedFor != 0 && now.VotedFor != was.VotedFor:
		return fmt.Sprintf("Server %d restarts, but has lost its vote in term %d.", now.ID, now.Term)
	case firstRemoved(was, now) > 0:
		return fmt.Sprintf("Server %d restarts, but has lost its log from entry %d on.", now.ID, firstRemoved(was, now))
	case now.Snapshot > 0:
		return fmt.Sprintf("Server %d restarts and loads its snapshot, which is all that it has of entries 1 to %d.", now.ID, now.Snapshot)
	}
	return page.FaultText(e.world.Servers, was.ID, "down", "starting")
}

// sentence makes one of a text of rafttest.
func sentence(text string) string {
	return strings.ToUpper(text[:1]) + text[1:]
}
