package page

import (
	"cmp"
	"fmt"
	"slices"
)

// Story turns what happens into sentences, for a reader who does not know Raft. It must hear of
// all messages and changes, in their order.
type Story struct {
	ballots []ballot // by server
}

// ballot is what led to a server's last election.
type ballot struct {
	leader   int     // that it heard last
	heard    float64 // when
	asked    float64 // when it first asked the others, since then; 0 if it has not
	handover bool    // the leader asked for it
	term     int     // the latest that it is known to be in
	yes      []int   // who voted for it in that term
	won      int     // the term that it has won, if that is told already
}

// NewStory returns the story of a cluster that starts.
func NewStory(servers int) Story { return Story{make([]ballot, servers+1)} }

// Sent notes a message that leaves.
func (s *Story) Sent(m Message) {
	b := &s.ballots[m.From]
	asks := m.Kind == "prevote" || m.Kind == "vote"
	if b.handover && b.asked != 0 && (m.Kind == "prevote" || m.Kind == "vote" && m.Term > b.term) {
		b.handover, b.asked = false, 0 // the handover has failed, and this election follows a timeout
	}
	if b.asked == 0 && asks {
		b.asked = m.Sent
	}
	b.enter(m.Term)
}

// enter notes that the server has reached a term.
func (b *ballot) enter(term int) {
	if term > b.term {
		b.term, b.yes = term, nil
	}
}

// Arrived notes a message that has arrived.
func (s *Story) Arrived(m Message) {
	b := &s.ballots[m.To]
	if m.Term < b.term { // the server rejects it, and an election of its own continues
		return
	}
	switch m.Kind {
	case "beat", "append", "snapshot":
		*b = ballot{leader: m.From, heard: m.Arrived, term: m.Term}
	case "handover":
		b.handover = true
	case "yes":
		if m.Term == b.term && !slices.Contains(b.yes, m.From) {
			b.yes = append(b.yes, m.From)
		}
	case "no", "refuse", "ack": // a server can ignore the term of a request for its vote, but not that of a reply
		b.enter(m.Term)
	}
}

// silence says how long, at a time, the server had not heard from its leader. It continues "the server has".
func (b ballot) silence(at float64) string {
	switch {
	case b.leader == 0:
		return "not heard from a leader"
	case b.asked <= b.heard: // a heartbeat was reported between the timeout and the new role
		return fmt.Sprintf("not heard from server %d in time", b.leader)
	}
	return fmt.Sprintf("received no heartbeat from server %d for %.0f ms", b.leader, at-b.heard)
}

// campaign tells that a server has begun a pre-vote or an election.
func (b ballot) campaign(all []Server, before, now Server, at float64) (cause, action string) {
	switch {
	case b.handover && now.State == "candidate":
		cause = fmt.Sprintf("Server %d has been asked by server %d to take over.", now.ID, b.leader)
	case before.State == "precandidate" && now.State == "candidate":
		cause = fmt.Sprintf("Server %d has won its pre-vote.", now.ID)
	case before.State == "candidate":
		cause = fmt.Sprintf("Server %d times out without having won term %d.", now.ID, before.Term)
	default:
		cause = fmt.Sprintf("Server %d has %s, so it times out.", now.ID, b.silence(at))
	}
	if now.State == "candidate" {
		return cause, fmt.Sprintf("It starts term %d, votes for itself and asks for votes.", now.Term)
	}
	action = "It asks the others whether they would vote for it."
	if n := running(all); 2*n <= len(all) && len(now.OldVoters) == 0 {
		action += fmt.Sprintf(" It cannot win with only %d of %d servers running.", n, len(all))
	}
	return cause, action
}

// victory tells that a server has won an election. Only the votes of the servers in all count.
func (b ballot) victory(all []Server, before, now Server) string {
	votes := 0
	for _, s := range all {
		if s.ID == now.ID || b.term == now.Term && slices.Contains(b.yes, s.ID) {
			votes++
		}
	}
	text := fmt.Sprintf("Server %d is now the leader of term %d", now.ID, now.Term)
	switch {
	case len(before.OldVoters) > 0:
		return text + ", with a majority of both the old and the new voters."
	case 2*votes <= len(all): // the demo drops reports under load
		return text + "."
	case !slices.ContainsFunc(all, func(s Server) bool { return s.ID == now.ID }):
		return text + fmt.Sprintf(", with %d of %d votes.", votes, len(all))
	case len(all) == 1:
		return text + ". As the only voter, it is a majority by itself."
	}
	return text + fmt.Sprintf(", with %d of %d votes, including its own.", votes, len(all))
}

// Role tells why a server has another role or term now. nil if that explains itself. Call it also
// when a server goes down, because the server then forgets what it has heard.
//
// all are the servers that have a vote. For an election, the line's Detail is its Text without the cause.
func (s *Story) Role(all []Server, before, now Server, at float64) *Line {
	s.ballots[now.ID].enter(now.Term)
	b := s.ballots[now.ID]
	line := &Line{Since: cmp.Or(b.asked, at)}
	switch {
	case now.State == "down":
		s.ballots[now.ID] = ballot{}
		return nil
	case now.State == "leader" && b.won != 0 && b.won == now.Term: // it goes on after a pause
		return nil
	case now.State == "precandidate" || now.State == "candidate":
		cause, action := b.campaign(all, before, now, at)
		line.Text, line.Detail = cause+" "+action, action
	case now.State == "leader":
		line.Detail, line.Turn = b.victory(all, before, now), "leader"
		line.Text = line.Detail
		if b.handover {
			line.Text += fmt.Sprintf(" Server %d had asked it to take over.", b.leader)
		} else if b.leader != 0 {
			line.Text += fmt.Sprintf(" It had %s.", b.silence(b.asked))
		}
		s.ballots[now.ID] = ballot{won: now.Term, term: now.Term} // its next election has another reason
	case before.State == "leader" && now.Term == before.Term:
		line.Text = fmt.Sprintf("Server %d has not heard from a majority in time, so it steps down.", now.ID)
		line.Since, line.Turn = at, "follower"
	case before.State == "leader":
		line.Text = fmt.Sprintf("Server %d sees term %d and steps down.", now.ID, now.Term)
		line.Since, line.Turn = at, "follower"
	default:
		return nil
	}
	return line
}

// RoleNotes returns the words for a box in a server's column, if its role has changed.
func RoleNotes(was, now Server) []string {
	switch {
	case now.State == "down" && was.State != "down":
		return []string{"crashes"}
	case now.State == "paused" && was.State != now.State:
		return []string{"is paused"}
	case was.State == "down" && now.State != "down":
		return []string{"restarts"}
	case now.State == "precandidate" && was.State != now.State:
		return []string{"starts a pre-vote"}
	case now.State == "candidate" && now.Term != was.Term && now.VotedFor == now.ID:
		return []string{fmt.Sprint("candidate in term ", now.Term), "votes for itself"}
	case now.State == "candidate" && now.Term != was.Term:
		return []string{fmt.Sprint("candidate in term ", now.Term)}
	case now.State == "leader" && was.State != now.State:
		return []string{fmt.Sprint("leader in term ", now.Term)}
	case now.State == "follower" && was.State == "leader":
		return []string{"steps down", fmt.Sprint("follower in term ", now.Term)}
	case now.State == "follower" && was.State == "candidate":
		return []string{fmt.Sprint("follower in term ", now.Term)}
	}
	return nil
}

func running(all []Server) (n int) {
	for _, s := range all {
		if s.State != "down" && s.State != "paused" {
			n++
		}
	}
	return n
}

// FaultText tells what the visitor has done to a server, and what follows from it. all is the state
// after it, and before is what the server did. state is down, paused, resumed or starting.
func FaultText(all []Server, id int, before, state string) string {
	what := map[string]string{"down": "has crashed", "paused": "is paused"}[state]
	left := running(all)
	deposed := slices.ContainsFunc(all, func(s Server) bool {
		return slices.ContainsFunc(all, func(own Server) bool { return own.ID == id && own.Term < s.Term })
	})
	switch {
	case state == "starting":
		return fmt.Sprintf("Server %d restarts and reads its term, vote and log from disk.", id)
	case state == "resumed":
		return fmt.Sprintf("Server %d resumes. It does not know that it was paused.", id)
	case 2*left <= len(all):
		return fmt.Sprintf("Server %d %s. That leaves %d of %d, which is not a majority, so no new write can be committed.", id, what, left, len(all))
	case before == "leader" && !deposed:
		return fmt.Sprintf("Server %d %s. It was the leader, so its heartbeats stop and another server will time out.", id, what)
	}
	return fmt.Sprintf("Server %d %s. The other %d are still a majority, and can carry on if they can reach each other.", id, what, left)
}

// CutText tells that a connection is broken.
func CutText(pair [2]int) string {
	return fmt.Sprintf("Servers %d and %d can no longer reach each other.", pair[0], pair[1])
}
