//go:build long

package explore

import (
	"flag"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"raftkv/cmd/raftkv/page"
)

var (
	randomRuns = flag.Int("runs", 720, "the number of random runs whose narration is checked")
	attempts   = flag.Int("attempts", 60, "the number of random attempts at each lesson")
)

func TestManyRunsAreToldTruly(t *testing.T) {
	// These need a leader that has been removed, a snapshot that conflicts with a longer log, and a planted bug.
	rare := []string{"Server # is now the leader of term #, with # of # votes.", "Server # discards its entry # (term #, *).", "The rule “*” is broken: $"}
	rare = append(rare, "That is its first vote, because it is not a voter itself.") // it needs a removed candidate
	for i, n := range checkNarration(t, *randomRuns) {
		assert.True(t, n > 0 || slices.Contains(rare, claims[i].sentence), "no run says %q", claims[i].sentence)
	}
}

// count returns how many servers meet a condition.
func (m moment) count(is func(s page.Server) bool) int {
	return len(slices.DeleteFunc(slices.Clone(m.world().Servers), func(s page.Server) bool { return !is(s) }))
}

// gave returns how many of the orders before the moment contain the text.
func (m moment) gave(text string) int {
	return len(slices.DeleteFunc(slices.Clone(m.orders), func(o order) bool { return o.after >= len(m.run)-1 || !strings.Contains(o.words, text) }))
}

// retried reports whether the visitor has sent one append, and its client has sent it more than once.
func (m moment) retried() bool {
	call := m.world().Clients[0].Calls[0]
	return m.gave(" append ") == 1 && call.Text == "append x bar" && call.Attempts > 1
}

// everCommitted reports whether any server has committed an entry with this index and term.
func (m moment) everCommitted(index, term int) bool {
	return ever(m.run, func(f page.Frame) bool {
		return slices.ContainsFunc(f.World.Servers, func(s page.Server) bool { return s.Commit >= index && s.Log[index-1].Term == term })
	})
}

func isLeader(s page.Server) bool { return s.State == "leader" }

// conclusions says for each lesson what its closing text claims about the moment at which it is solved.
var conclusions = map[int]func(m moment) bool{
	1: func(m moment) bool {
		return m.count(isLeader) == 1 && !isLeader(m.now(1)) && m.now(1).Term > 1 && m.gave("crash")+m.gave("cut")+m.gave("isolate") == 0
	},
	2: func(m moment) bool {
		return m.message().Kind == "vote" && m.count(func(s page.Server) bool { return s.VotedFor == s.ID && s.Term == m.message().Term }) == 3
	},
	3: func(m moment) bool {
		leader := m.now(m.message().To)
		n := leader.Commit
		for n > 0 && leader.Log[n-1].Text == page.EmptyEntry { // a later leader commits the command with its empty entry
			n--
		}
		return m.running() == 2 && isLeader(leader) && n > m.was(leader.ID).Commit &&
			m.count(func(s page.Server) bool { return hasEntry(s, n, leader.Log[n-1].Term) == (s.State != "down") }) == 3
	},
	4: func(m moment) bool {
		second := slices.DeleteFunc(slices.Clone(m.run), func(f page.Frame) bool { return f.World.Now < m.world().Now-1000 })
		return !ever(second, func(f page.Frame) bool {
			return down(f.World) != 2 || !slices.ContainsFunc(calls(f.World), func(c page.Call) bool { return c.Ended == 0 })
		})
	},
	5: func(m moment) bool {
		was, now := m.was(m.message().To), m.now(m.message().To)
		for i, e := range was.Log {
			if e.Text != page.EmptyEntry && !hasEntry(now, i+1, e.Term) && !m.everCommitted(i+1, e.Term) {
				return true
			}
		}
		return false
	},
	6: func(m moment) bool {
		voter := m.now(m.message().To)
		return m.message().From == 3 && voter.VotedFor != 3 && m.isAhead(voter, m.message()) &&
			m.count(func(s page.Server) bool { return s.Commit > 0 && !hasEntry(m.now(3), s.Commit, s.Log[s.Commit-1].Term) }) > 0
	},
	7: func(m moment) bool {
		return m.retried() && m.world().Clients[0].Calls[0].Duplicate && m.now(m.message().From).Data["x"] != "barbar"
	},
	8: func(m moment) bool {
		return m.retried() && m.count(func(s page.Server) bool { return s.Data["x"] == "barbar" }) > 0
	},
	9: func(m moment) bool {
		return m.count(isLeader) == 2 && m.count(func(old page.Server) bool {
			return isLeader(old) && m.count(func(s page.Server) bool { return s.Term > old.Term }) == 2
		}) == 1
	},
	10: func(m moment) bool { return m.running() == 3 && m.message().Kind == "answer" && m.gave("crash") >= 2 },
	11: func(m moment) bool {
		vote := slices.IndexFunc(m.run, func(f page.Frame) bool {
			return f.World.Servers[1].Term == m.message().Term && f.World.Servers[1].VotedFor != 0
		})
		return m.message().To == 2 && m.now(2).VotedFor != m.message().From && len(m.sinceRestart(2)) < len(m.run)-vote
	},
	12: func(m moment) bool {
		id := m.message().To
		return m.was(id).Term == m.message().Term && m.was(id).VotedFor != 0 && m.was(id).VotedFor != m.message().From &&
			m.now(id).VotedFor == m.message().From && turns(m.run, "broken")
	},
	13: func(m moment) bool {
		now := m.now(m.message().To)
		return m.message().Kind == "snapshot" && !hasEntry(m.was(now.ID), now.Snapshot, now.Log[now.Snapshot-1].Term)
	},
	14: func(m moment) bool {
		return m.retried() && m.count(func(s page.Server) bool { return s.Data["x"] == "barbar" && s.Snapshot > 0 }) > 0 &&
			m.count(func(s page.Server) bool { return s.Data["x"] == "bar" && slices.Contains(s.Remembers, "A 4") }) > 0
	},
	15: func(m moment) bool {
		read := m.world().Clients[-m.message().To-1].Calls[0]
		return isRead(read) && m.count(func(s page.Server) bool { return s.Data["x"] != m.now(m.message().From).Data["x"] }) > 0
	},
	16: func(m moment) bool {
		read := m.world().Clients[-m.message().To-1].Calls[0]
		return isRead(read) && read.Attempts > 1 && ever(m.run, func(f page.Frame) bool { return f.World.Servers[0].Reads > 0 })
	},
	17: func(m moment) bool {
		return m.everCommitted(2, 1) && hasEntry(m.now(4), 2, 1) && hasEntry(m.now(5), 2, 1) &&
			m.count(func(s page.Server) bool { return isLeader(s) && list(s.Voters) == "1,2,3" && !hasEntry(s, 2, 1) }) == 1
	},
	18: func(m moment) bool {
		return !m.everCommitted(2, 1) && m.count(func(s page.Server) bool { return len(s.OldVoters) > 0 && s.ID != 2 && s.ID != 3 }) == 3 &&
			m.count(func(s page.Server) bool { return isLeader(s) && list(s.Voters) == "1,2,3" && s.Commit > 1 }) == 1
	},
}

// A random attempt earns a lesson's tick only if it shows what the closing text says. The words of the narration
// play no part in that.
func TestTicksAreEarned(t *testing.T) {
	forEachLesson(t, func(t *testing.T, l Lesson) {
		ticks := 0
		for seed := range *attempts {
			text := randomAttempt(t, l, seed)
			attempt, err := parseLink(text)
			require.NoError(t, err)
			run := runLink(t, text)
			solved, remarks := l.judge(run)
			silentSolved, silentRemarks := l.judge(withoutWords(run))
			require.Equal(t, solved, silentSolved, text)
			require.Equal(t, remarks, silentRemarks, text)
			if solved > 0 {
				ticks++
				require.True(t, conclusions[l.Number](moment{run: run[:solved+1], orders: attempt.orders}), "%s&at=%d: %s", text, solved, l.Done)
			}
		}
		t.Logf("%d of %d attempts earn the tick", ticks, *attempts)
		require.Positive(t, ticks)
		require.Less(t, ticks, *attempts)
	})
}
