package explore

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"raftkv/cmd/raftkv/page"
	"raftkv/rafttest"
)

// What a server says to a client.
const (
	answerDone      = "Done."
	answerDuplicate = "I had done that before, so I did not do it again."
	answerNotLeader = "I do not lead."
)

// answerLeaves tells of an answer that has just left a server, so that Next stops while the visitor
// can still lose it. It returns nil if there is none, and for a refusal.
func (e *explorer) answerLeaves() *page.Line {
	for _, m := range e.messages {
		if m.Kind == "answer" && m.Sent == e.world.Now && m.Text != answerNotLeader {
			text := fmt.Sprintf("The answer “%s” is on its way from server %d to client %c.", m.Text, m.From, 'A'-1-m.To)
			return &page.Line{Text: text, Since: m.Sent, Turn: "call", Server: m.From}
		}
	}
	return nil
}

// hears tells of a message that a server got; nil if that is dull.
func (e *explorer) hears(before page.Server, m page.Message) *page.Line {
	text := fmt.Sprintf("Server %d to server %d: “%s”", m.From, m.To, m.Text)
	switch m.Kind {
	case "beat", "ack":
		return nil
	case "prevote":
		answer := func(w rafttest.Waiting) bool {
			return w.Kind == "message" && w.From == m.To && e.messages[w.Number].ID == 0
		}
		if !slices.ContainsFunc(e.c.Waiting(), answer) {
			text += fmt.Sprintf(" Server %d ignores that, because it believes that there is a leader.", m.To)
		}
	case "snapshot":
		text = fmt.Sprintf("The entries that server %d lacks are no longer in the log of server %d. %s", m.To, m.From, text)
	case "vote":
		now := e.c.Server(m.To).Status()
		switch {
		case m.Term < before.Term:
			text += fmt.Sprintf(" No: server %d is in term %d already.", m.To, before.Term)
		case m.Term > now.Term:
			text += fmt.Sprintf(" Server %d ignores that, because it believes that there is a leader.", m.To)
		case now.VotedFor == m.From:
			text += fmt.Sprintf(" Yes: server %d gives its one vote of this term to server %d.", m.To, m.From)
		case now.VotedFor == m.To:
			text += fmt.Sprintf(" No: server %d has voted for itself in this term.", m.To)
		case now.VotedFor != 0:
			text += fmt.Sprintf(" No: server %d has voted for server %d in this term.", m.To, now.VotedFor)
		case len(before.Log) > 0:
			text += fmt.Sprintf(" No: server %d has a log that is more up-to-date than that of server %d.", m.To, m.From)
		}
	}
	return &page.Line{Text: text, Since: m.Sent}
}

// consequence adds to a line what has changed: who leads, what is committed, what was overwritten.
func (e *explorer) consequence(before page.World, line *page.Line) *page.Line {
	add := func(server int, turn, text string) {
		if line == nil {
			line = &page.Line{Since: e.world.Now}
		}
		line.Text, line.Turn, line.Server = strings.TrimSpace(line.Text+" "+text), turn, server
	}
	for i, now := range e.world.Servers {
		was := before.Servers[i]
		if was.State == "down" || now.State == "down" {
			e.story.Role(e.world.Servers, was, now, e.world.Now) // a crash and a restart have their own sentences
			continue
		}
		if removedItself(was, now) {
			add(now.ID, "follower", fmt.Sprintf("The new configuration is committed. Server %d is not in it, so it no longer leads.", now.ID))
		} else if was.State != now.State || was.Term != now.Term && now.State != "follower" {
			if role := e.story.Role(voters(e.world.Servers, now), was, now, e.world.Now); role != nil {
				add(now.ID, cmp.Or(role.Turn, "candidate"), role.Text)
			}
		}
		for j, entry := range was.Log {
			if j >= len(now.Log) || now.Log[j].Term != entry.Term {
				add(now.ID, "overwritten", fmt.Sprintf("Entry %d of server %d goes. The leader has another entry there.", j+1, now.ID))
				break
			}
		}
		if now.State == "leader" && now.Commit > was.Commit {
			who := "The leader"
			if e.part.hasReads { // these parts are about two leaders at once
				who = fmt.Sprint("Server ", now.ID)
			}
			add(now.ID, "commit", fmt.Sprintf("%s knows that a majority has entry %d. So the entry is committed: it is final.", who, now.Commit))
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
		return &page.Line{Text: "A rule of Raft is broken: " + strings.ReplaceAll(e.broken, "(-, term", "(term") + ".", Turn: "broken", Since: e.world.Now}
	}
	return line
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
		text = fmt.Sprintf("Client %s wants: %s.", verb, args)
		if request, ok := strings.CutSuffix(args, fmt.Sprint(" to ", id)); ok && strings.Contains(request, " ") {
			text = fmt.Sprintf("Client %s wants: %s. It asks server %d first.", verb, request, id)
		}
	case "submit", "voters":
		text = sentence(cmp.Or(e.said, "the leader gets a command: "+args)) + "."
	case "cut":
		text = page.CutText([2]int{int(args[0] - '0'), int(args[len(args)-1] - '0')})
	case "crash":
		text = page.FaultText(e.world.Servers, id, before.Servers[id-1].State, "down")
		if e.part.hasMembers { // what is a majority depends on who counts
			text = fmt.Sprintf("Server %d has crashed.", id)
		}
	case "restart":
		text = page.FaultText(e.world.Servers, id, "down", "starting")
		if !e.part.hasDisk {
			text = fmt.Sprintf("Server %d starts again. This part has no disk, so the server has forgotten everything.", id)
		} else if last := e.world.Servers[id-1].Snapshot; last > 0 {
			text = fmt.Sprintf("Server %d starts again. It loads its snapshot, and knows nothing else of entries 1 to %d.", id, last)
		}
	case "timeout":
		text = fmt.Sprintf("Server %d must not wait any longer.", id)
	case "isolate":
		text = fmt.Sprintf("Server %d is cut off from the others. It does not know that.", id)
	case "heal":
		text = "All connections work again."
	case "lose":
		text = fmt.Sprintf("From now on, answers to client %s get lost.", args)
	case "hear":
		text = fmt.Sprintf("Answers to client %s arrive again.", args)
	case "message":
		what := map[string]string{"lose": "is lost", "delay": "will be late", "double": "will arrive twice"}
		text = fmt.Sprintf("The message “%s” %s. The sender is not told.", message.Text, what[strings.Fields(args)[0]])
	}
	line := e.consequence(before, &page.Line{Text: text, Since: e.world.Now})
	line.Turn = cmp.Or(line.Turn, "fault")
	if verb == "crash" {
		line.Server = id
	}
	e.frame(line)
	return nil
}

// sentence makes one of a text of rafttest.
func sentence(text string) string {
	return strings.ToUpper(text[:1]) + strings.Replace(text[1:], " if ", ", because ", 1)
}
