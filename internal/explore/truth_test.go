package explore

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/cmd/raftkv/page"
	"raftkv/raft"
)

// moment is a frame of a run, with its past. Its methods work out the facts on their own, without the code
// that writes the narration.
type moment struct {
	run     []page.Frame // up to the frame
	orders  []order      // of the whole run
	words   []string     // the groups of the sentence's pattern, from 1
	visitor *visitor
}

func number(text string) int { n, _ := strconv.Atoi(text); return n }

func (m moment) n(group int) int        { return number(m.words[group]) }
func (m moment) world() page.World      { return latest(m.run) }
func (m moment) now(id int) page.Server { return m.world().Servers[id-1] }
func (m moment) was(id int) page.Server { return m.run[len(m.run)-2].World.Servers[id-1] }
func (m moment) message() page.Message  { return arrived(m.world()) }

// tally returns what the page shows of a server's counts in a frame.
func (m moment) tally(id, frame int) (last Tally) {
	for _, t := range m.visitor.tallies {
		if t.Server == id && t.Frame <= frame {
			last = t
		}
	}
	return last
}

// request returns the AppendEntries that has arrived.
func (m moment) request() raft.AppendEntriesArgs {
	args, _ := m.visitor.sent[m.message().Fields].(raft.AppendEntriesArgs)
	return args
}

// subject returns the server that has taken the frame's step. A sentence that begins with "It" is about it.
func (m moment) subject() (was, now page.Server) {
	for _, s := range m.world().Servers {
		if old := m.was(s.ID); old.State != s.State || old.Term != s.Term {
			return old, s
		}
	}
	return was, now
}

// order returns the order that has led to the frame, or "".
func (m moment) order() string {
	if i := slices.IndexFunc(m.orders, func(o order) bool { return o.after == len(m.run)-2 }); i >= 0 {
		return m.orders[i].words
	}
	return ""
}

// timedOut reports whether a server's election timer has run out by itself.
func (m moment) timedOut(id int) bool {
	return m.order() == "" && m.message().Kind == "" && m.was(id).Timeout <= m.world().Now
}

func (m moment) running() int { return len(m.world().Servers) - down(m.world()) }

// sinceRestart returns the frames since a server last started.
func (m moment) sinceRestart(id int) []page.Frame {
	for i, f := range slices.Backward(m.run) {
		if f.World.Servers[id-1].State == "down" {
			return m.run[i+1:]
		}
	}
	return m.run
}

// heartbeat returns the last message that a server has accepted from a leader, unless it has led since then.
func (m moment) heartbeat(id int) (last page.Message) {
	for _, f := range m.sinceRestart(id) {
		s, got := f.World.Servers[id-1], arrived(f.World)
		if got.To == id && got.Term == s.Term && slices.Contains([]string{"beat", "append", "snapshot"}, got.Kind) {
			last = got
		} else if s.State == "leader" {
			last = page.Message{}
		}
	}
	return last
}

// supporters returns a server and those that have sent it a reply of this kind in a term.
func (m moment) supporters(id int, kind string, term int) []int {
	ids := []int{id}
	for _, f := range m.sinceRestart(id) {
		if got := arrived(f.World); got.To == id && got.Kind == kind && got.Term == term && !slices.Contains(ids, got.From) {
			ids = append(ids, got.From)
		}
	}
	return ids
}

// electorate returns the voters in a server's configuration.
func (m moment) electorate(s page.Server) (ids []int) {
	for _, o := range m.world().Servers {
		if s.Voters == nil || slices.Contains(s.Voters, o.ID) {
			ids = append(ids, o.ID)
		}
	}
	return ids
}

// votes returns those supporters of a candidate that are voters in its configuration.
func (m moment) votes(s page.Server) (ids []int) {
	for _, id := range m.supporters(s.ID, "yes", s.Term) {
		if slices.Contains(m.electorate(s), id) || slices.Contains(s.OldVoters, id) {
			ids = append(ids, id)
		}
	}
	return ids
}

func among(ids, voters []int) int {
	return len(slices.DeleteFunc(slices.Clone(ids), func(id int) bool { return !slices.Contains(voters, id) }))
}

func (m moment) isQuorum(s page.Server, ids []int) bool {
	voters := m.electorate(s)
	return 2*among(ids, voters) > len(voters) && (len(s.OldVoters) == 0 || 2*among(ids, s.OldVoters) > len(s.OldVoters))
}

// hasVotes checks a count of votes.
func (m moment) hasVotes(id, term, votes, of int) bool {
	voters := m.electorate(m.was(id))
	return m.wins(id, term) && of == len(voters) && votes == among(m.supporters(id, "yes", term), voters)
}

func (m moment) wins(id, term int) bool {
	return m.was(id).State != "leader" && m.now(id).State == "leader" && m.now(id).Term == term && m.isQuorum(m.was(id), m.supporters(id, "yes", term))
}

// isAhead reports whether a voter's log is more up to date than the candidate's was when it asked.
func (m moment) isAhead(voter page.Server, request page.Message) bool {
	end := func(log []page.Entry) []int {
		if len(log) == 0 {
			return []int{0, 0}
		}
		return []int{log[len(log)-1].Term, len(log)}
	}
	return ever(m.run, func(f page.Frame) bool {
		s := f.World.Servers[request.From-1]
		return f.World.Now <= request.Sent && s.Term == request.Term && strings.HasSuffix(s.State, "candidate") && slices.Compare(end(voter.Log), end(s.Log)) > 0
	})
}

func (m moment) unchanged(id int) bool {
	return m.was(id).Term == m.now(id).Term && m.was(id).VotedFor == m.now(id).VotedFor
}

func (m moment) stepsDown(id int) bool {
	return m.was(id).State == "leader" && m.now(id).State == "follower"
}

func (m moment) crashes(id int) bool { return m.was(id).State != "down" && m.now(id).State == "down" }
func (m moment) restarts(id int) bool {
	return m.was(id).State == "down" && m.now(id).State != "down"
}

// hasForgotten reports whether a server has restarted. Only a server without a disk can break a rule, and only that way.
func (m moment) hasForgotten() bool {
	return slices.ContainsFunc(m.world().Servers, func(s page.Server) bool { return len(m.sinceRestart(s.ID)) < len(m.run) })
}

func ordered(prefix string) func(moment) bool {
	return func(m moment) bool { return strings.HasPrefix(m.order(), prefix) }
}

// claims has every sentence of the narration, with # for a number, * for any words and $ for the rest, and its meaning.
// The first one that matches counts.
var claims = []struct {
	sentence string
	holds    func(m moment) bool
}{
	{"These servers must keep the same data. $", func(m moment) bool { return len(m.run) == 1 }},

	// Elections.
	{"Server # has not heard from a leader, so it times out.", func(m moment) bool { return m.timedOut(m.n(1)) && m.heartbeat(m.n(1)).Kind == "" }},
	{"Server # has received no heartbeat from server # for # ms, so it times out.", func(m moment) bool {
		last := m.heartbeat(m.n(1))
		silence := m.world().Now - last.Arrived
		return m.timedOut(m.n(1)) && last.From == m.n(2) && silence > float64(m.n(3)-1) && silence < float64(m.n(3)+1)
	}},
	{"Server # has not heard from server # in time, so it times out.", func(m moment) bool { return m.timedOut(m.n(1)) && m.heartbeat(m.n(1)).From == m.n(2) }},
	{"Server # times out without having won term #.", func(m moment) bool {
		return m.timedOut(m.n(1)) && m.was(m.n(1)).State == "candidate" && m.was(m.n(1)).Term == m.n(2)
	}},
	{"Server # resets its election timer, as it does at every heartbeat.", func(m moment) bool {
		return m.message().Kind == "beat" && m.message().To == m.n(1) && m.now(m.n(1)).Timeout >= m.world().Now+149
	}},
	{"You fire server #’s election timer early.", func(m moment) bool { return m.order() == "timeout "+m.words[1] }},
	{"Server # has won its pre-vote.", func(m moment) bool {
		was := m.was(m.n(1))
		return m.isQuorum(was, m.supporters(was.ID, "would", was.Term))
	}},
	{"It starts term #, votes for itself and asks for votes.", func(m moment) bool {
		was, now := m.subject()
		return now.State == "candidate" && now.Term == m.n(1) && was.Term == now.Term-1 && now.VotedFor == now.ID
	}},
	{"It asks the others whether they would vote for it. It cannot win with only # of # servers running.", func(m moment) bool {
		_, now := m.subject()
		up := slices.DeleteFunc(m.electorate(now), func(id int) bool { return m.now(id).State == "down" })
		return now.State == "precandidate" && len(up) == m.n(1) && len(m.electorate(now)) == m.n(2) && !m.isQuorum(now, up)
	}},
	{"It asks the others whether they would vote for it.", func(m moment) bool { _, now := m.subject(); return now.State == "precandidate" }},
	{"Server # is now the leader of term #, with # of # votes, including its own.", func(m moment) bool {
		return m.hasVotes(m.n(1), m.n(2), m.n(3), m.n(4)) && slices.Contains(m.electorate(m.was(m.n(1))), m.n(1))
	}},
	{"Server # is now the leader of term #, with # of # votes.", func(m moment) bool { return m.hasVotes(m.n(1), m.n(2), m.n(3), m.n(4)) }},
	{"Server # is now the leader of term #. As the only voter, it is a majority by itself.", func(m moment) bool { return m.hasVotes(m.n(1), m.n(2), 1, 1) }},
	{"Server # is now the leader of term #, with a majority of both the old and the new voters.", func(m moment) bool {
		return m.wins(m.n(1), m.n(2)) && len(m.was(m.n(1)).OldVoters) > 0
	}},
	{"Server # sees term # and steps down.", func(m moment) bool {
		return m.stepsDown(m.n(1)) && m.message().Term == m.n(2) && m.was(m.n(1)).Term < m.n(2)
	}},
	{"Server # has not heard from a majority in time, so it steps down.", func(m moment) bool {
		return m.stepsDown(m.n(1)) && m.unchanged(m.n(1)) && m.message().Kind == ""
	}},

	// Decisions.
	{"That makes # votes so far.", func(m moment) bool {
		s := m.now(m.message().To)
		return s.State == "candidate" && len(m.votes(s)) == m.n(1)
	}},
	{"That is its first vote, because it is not a voter itself.", func(m moment) bool {
		return slices.Equal(m.votes(m.now(m.message().To)), []int{m.message().From})
	}},
	{"It needs a majority of both the old and the new voters.", func(m moment) bool { return len(m.now(m.message().To).OldVoters) > 0 }},
	{"Server # votes for server #.", func(m moment) bool {
		return m.now(m.n(1)).VotedFor == m.n(2) && m.now(m.n(1)).Term == m.message().Term && m.message().From == m.n(2)
	}},
	{"Server # refuses: it has already voted for itself.", func(m moment) bool {
		return m.was(m.n(1)).VotedFor == m.n(1) && m.was(m.n(1)).Term == m.message().Term
	}},
	{"Server # refuses: it has already voted for server #.", func(m moment) bool {
		return m.was(m.n(1)).VotedFor == m.n(2) && m.was(m.n(1)).Term == m.message().Term && m.message().From != m.n(2)
	}},
	{"Server # refuses: it is already in term #.", func(m moment) bool { return m.was(m.n(1)).Term == m.n(2) && m.message().Term < m.n(2) }},
	{"Server # refuses: its log is more up to date than server #’s.", func(m moment) bool {
		return m.message().From == m.n(2) && m.isAhead(m.now(m.n(1)), m.message())
	}},
	{"Server # ignores the request: it is the leader.", func(m moment) bool { return m.unchanged(m.n(1)) && m.now(m.n(1)).State == "leader" }},
	{"Server # ignores the request: it still has a leader.", func(m moment) bool {
		return m.unchanged(m.n(1)) && m.world().Now-m.heartbeat(m.n(1)).Arrived <= 151
	}},
	{"Server # ignores the request.", func(m moment) bool { return m.unchanged(m.n(1)) }},
	{"Server # must not count this vote: it is from term #.", func(m moment) bool { return m.message().Term == m.n(2) && m.now(m.n(1)).Term > m.n(2) }},
	{"Server # keeps entr*: nothing in the message conflicts.", func(m moment) bool {
		return len(m.was(m.n(1)).Log) == len(m.now(m.n(1)).Log) && strings.HasSuffix(m.words[2], fmt.Sprint(" ", len(m.now(m.n(1)).Log)))
	}},

	// Logs.
	{"Server # rejects the request: it has no entry #.", func(m moment) bool {
		return int(m.request().PrevLogIndex) == m.n(2) && len(m.now(m.n(1)).Log) < m.n(2)
	}},
	{"Server # rejects the request: its entry # is from term #, not #.", func(m moment) bool {
		args := m.request()
		return int(args.PrevLogIndex) == m.n(2) && hasEntry(m.now(m.n(1)), m.n(2), m.n(3)) && int(args.PrevLogTerm) == m.n(4) && m.n(3) != m.n(4)
	}},
	{"The leader lowers that follower’s nextIndex to #.", func(m moment) bool {
		next := func(frame int) int { return m.tally(m.message().To, frame).Progress[m.message().From][0] }
		return m.message().Kind == "refuse" && next(len(m.run)-1) == m.n(1) && next(len(m.run)-2) > m.n(1)
	}},
	{"A majority has acknowledged entry # (term #), so server # commits it.", func(m moment) bool {
		leader, had := m.now(m.n(3)), []int{}
		for _, s := range m.world().Servers { // in a part without a disk, a server can have lost the entry again
			if ever(m.run, func(f page.Frame) bool { return hasEntry(f.World.Servers[s.ID-1], m.n(1), m.n(2)) }) {
				had = append(had, s.ID)
			}
		}
		return leader.Commit == m.n(1) && m.was(leader.ID).Commit < m.n(1) && leader.Term == m.n(2) && (m.isQuorum(leader, had) || m.isQuorum(m.was(leader.ID), had))
	}},
	{"Server # replaces its entry # (term #, *) with the leader’s (term #).", func(m moment) bool {
		return hasEntry(m.was(m.n(1)), m.n(2), m.n(3)) && hasEntry(m.now(m.n(1)), m.n(2), m.n(5)) && m.n(3) != m.n(5)
	}},
	{"Server # discards its entry # (term #, *).", func(m moment) bool {
		return hasEntry(m.was(m.n(1)), m.n(2), m.n(3)) && len(m.now(m.n(1)).Log) < m.n(2)
	}},
	{"Server # takes a snapshot and discards entries 1 to #.", func(m moment) bool { return m.now(m.n(1)).Snapshot == m.n(2) && m.message().Kind == "" }},
	{"Server # installs the snapshot, which covers entries 1 to #.", func(m moment) bool {
		return m.now(m.n(1)).Snapshot == m.n(2) && m.message().Kind == "snapshot"
	}},
	{"Server # has the joint configuration, which needs majorities of both * and *.", func(m moment) bool {
		return list(m.now(m.n(1)).OldVoters) == m.words[2] && list(m.now(m.n(1)).Voters) == m.words[3]
	}},
	{"Server #’s voters are now *.", func(m moment) bool { return list(m.now(m.n(1)).Voters) == m.words[2] && m.now(m.n(1)).OldVoters == nil }},
	{"The new configuration is committed. Server # is not in it, so it steps down.", func(m moment) bool {
		s := m.now(m.n(1))
		return m.stepsDown(s.ID) && !slices.Contains(s.Voters, s.ID) &&
			slices.ContainsFunc(s.Log[:s.Commit], func(e page.Entry) bool { return e.Text == "voters "+list(s.Voters) })
	}},

	// Clients.
	{"Client * sends “*.", func(m moment) bool { return strings.HasPrefix(m.order(), m.words[1]+" ") }},
	{"Client * tries server #, which is down.", func(m moment) bool { return m.now(m.n(2)).State == "down" }},
	{"Client * has had no response, so it retries. It cannot tell whether its request was carried out.", func(m moment) bool {
		i := m.words[1][0] - 'A'
		was, now := m.run[len(m.run)-2].World.Clients[i].Calls[0], m.world().Clients[i].Calls[0]
		return now.Ended == 0 && now.Attempts == was.Attempts+1
	}},
	{"* to *: “*”.", func(m moment) bool {
		got := m.message()
		return strings.EqualFold(m.words[1], name(got.From)) && m.words[2] == name(got.To) && m.words[3] == got.Text
	}},
	{"Server #’s response “*” is in flight to client *.", func(m moment) bool { return m.now(m.n(1)).State != "down" }},
	{"A client sends * to server #, which appends it as entry #.", func(m moment) bool {
		s := m.now(m.n(2))
		return s.State == "leader" && len(s.Log) == m.n(3) && s.Log[m.n(3)-1].Text == m.words[1]
	}},
	{"Server # refuses the command: it is not the leader.", func(m moment) bool { return m.now(m.n(1)).State != "leader" }},
	{"Server # is asked to change the voters to *. It refuses: *.", ordered("voters")},
	{"Server # is asked to change the voters to *.", ordered("voters")},
	{"The read waits until a majority confirms that server # is still the leader.", func(m moment) bool {
		return m.now(m.n(1)).State == "leader" && m.now(m.n(1)).Reads > 0
	}},
	{"A majority has confirmed server #’s leadership since the read arrived, so it can answer.", func(m moment) bool {
		return m.now(m.n(1)).State == "leader" && m.now(m.n(1)).Reads < m.was(m.n(1)).Reads
	}},
	{"It rejects the pending read.", func(m moment) bool { was, now := m.subject(); return was.Reads > 0 && now.State != "leader" }},

	// Faults.
	{"Server # has crashed. That leaves # of #, which is not a majority, so no new write can be committed.", func(m moment) bool {
		return m.crashes(m.n(1)) && m.n(2) == m.running() && m.n(3) == len(m.world().Servers) && 2*m.n(2) <= m.n(3)
	}},
	{"Server # has crashed. It was the leader, so its heartbeats stop and another server will time out.", func(m moment) bool {
		was := m.was(m.n(1))
		return m.crashes(was.ID) && was.State == "leader" && !slices.ContainsFunc(m.world().Servers, func(s page.Server) bool { return s.Term > was.Term })
	}},
	{"Server # has crashed. The other # are still a majority, and can carry on if they can reach each other.", func(m moment) bool {
		return m.crashes(m.n(1)) && m.n(2) == m.running() && 2*m.n(2) > len(m.world().Servers)
	}},
	{"Server # has crashed.", func(m moment) bool { return m.crashes(m.n(1)) }},
	{"Server # is already down.", func(m moment) bool { return m.was(m.n(1)).State == "down" }},
	{"Server # is already running.", func(m moment) bool { return m.was(m.n(1)).State != "down" }},
	{"Server # restarts and reads its term, vote and log from disk.", func(m moment) bool {
		return m.restarts(m.n(1)) && m.unchanged(m.n(1)) && len(m.was(m.n(1)).Log) == len(m.now(m.n(1)).Log)
	}},
	{"Server # restarts and loads its snapshot, which is all that it has of entries 1 to #.", func(m moment) bool {
		return m.restarts(m.n(1)) && m.now(m.n(1)).Snapshot == m.n(2)
	}},
	{"Server # restarts. This part has no disk, so the server has forgotten everything.", func(m moment) bool {
		return m.restarts(m.n(1)) && m.now(m.n(1)).Term == 0 && len(m.now(m.n(1)).Log) == 0
	}},
	{"Server # is isolated from the others. It does not know that.", func(m moment) bool {
		own := slices.DeleteFunc(slices.Clone(m.world().Cut), func(c [2]int) bool { return c[0] != m.n(1) && c[1] != m.n(1) })
		return len(own) == len(m.world().Servers)-1
	}},
	{"Servers # and # can no longer reach each other.", func(m moment) bool { return slices.Contains(m.world().Cut, [2]int{m.n(1), m.n(2)}) }},
	{"All connections work again.", func(m moment) bool { return len(m.world().Cut) == 0 }},
	{"The network * “*” from * to *. The sender is not told.", ordered("message")},
	{"The rule “*” is broken: $", moment.hasForgotten},
	{"The run stops. $", moment.hasForgotten},
}

var patterns = func() (all []*regexp.Regexp) {
	for _, c := range claims {
		all = append(all, Pattern(c.sentence))
	}
	return all
}()

// Pattern compiles a claim's sentence, so that it matches the beginning of a text.
func Pattern(sentence string) *regexp.Regexp {
	wildcards := strings.NewReplacer("#", `(\d+)`, `\*`, `([^.]+?)`, `\$`, `.*`)
	return regexp.MustCompile("^" + wildcards.Replace(regexp.QuoteMeta(sentence)) + "(?: |$)")
}

// checkNarration checks every sentence and every label of some random runs. It returns how often it has met each claim.
func checkNarration(t *testing.T, runs int) []int {
	met, labels := make([]int, len(claims)), 0
	for seed := range runs {
		v := randomVisit(t, seed)
		text, run := v.link(), v.frames
		l, err := parseLink(text)
		require.NoError(t, err)
		for i, f := range run {
			m := moment{run: run[:i+1], orders: l.orders, visitor: v}
			for rest := story(run[i : i+1]); rest != ""; rest = rest[len(m.words[0]):] {
				c := slices.IndexFunc(patterns, func(p *regexp.Regexp) bool { m.words = p.FindStringSubmatch(rest); return m.words != nil })
				require.GreaterOrEqual(t, c, 0, "no claim matches %q in %s&at=%d", rest, text, i)
				require.True(t, claims[c].holds(m), "%q is false in %s&at=%d", m.words[0], text, i)
				met[c]++
			}
			for _, s := range f.World.Servers {
				require.False(t, slices.ContainsFunc(s.Log, func(e page.Entry) bool { return e.Repeated && !strings.Contains(e.Text, "=") }),
					"only a write is skipped as a duplicate, in %s&at=%d", text, i)
				if tally := m.tally(s.ID, i); s.State == "candidate" {
					require.Equal(t, m.votes(s), tally.Votes, "%s&at=%d", text, i)
				} else {
					require.True(t, tally.Votes == nil && (s.State == "leader" || len(tally.Progress) == 0), "%s&at=%d", text, i)
				}
			}
		}
		labels += v.checkLabels(t, l.orders)
	}
	sentences := 0
	for _, n := range met {
		sentences += n
	}
	t.Logf("%d runs, %d statements, %d labels", runs, sentences, labels)
	return met
}

// TestManyRunsAreToldTruly checks many more runs.
func TestRunsAreToldTruly(t *testing.T) { checkNarration(t, len(explorable)) }

// A stale AppendEntries reaches the candidate between its own vote and the second one.
func TestStaleLeaderDoesNotSpoilTheCount(t *testing.T) {
	require.Contains(t, story(runLink(t, "part=part2&seed=5&do=18:submit+x=bar;19:timeout+3")), "Server 3 is now the leader of term 2, with 2 of 3 votes")
}
