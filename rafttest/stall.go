package rafttest

import (
	"cmp"
	"fmt"
	"strings"
)

// This file explains a wait that has timed out, by finding the point at which the cluster is stuck.

// survey describes every server, and lists those with the same description together.
func (c *Cluster) survey(describe func(*Server) string) string {
	var texts []string
	ids := map[string][]string{}
	for _, s := range c.servers {
		text := "down"
		if s.Node() != nil {
			text = describe(s)
		}
		if ids[text] = append(ids[text], fmt.Sprint(s.id)); len(ids[text]) == 1 {
			texts = append(texts, text)
		}
	}
	return strings.Join(Map(texts, func(text string) string {
		list := ids[text]
		if last := len(list) - 1; last > 0 {
			return fmt.Sprintf("servers %s and %s: %s", strings.Join(list[:last], ", "), list[last], text)
		}
		return fmt.Sprintf("server %s: %s", list[0], text)
	}), "; ")
}

// roles says how far an election has come.
func (c *Cluster) roles() string {
	return c.survey(func(s *Server) string { return fmt.Sprintf("%s in term %d", s.status.State, s.status.Term) })
}

// progress says how far replication has come.
func (c *Cluster) progress() string {
	return c.survey(func(s *Server) string {
		text := fmt.Sprintf("%s, last index %d, commitIndex %d", s.status.State, len(s.log()), s.status.CommitIndex)
		if len(s.bulk().applied) != s.status.CommitIndex {
			text += fmt.Sprint(", applied up to ", len(s.bulk().applied))
		}
		return text
	})
}

// configurations says how far a membership change has come.
func (c *Cluster) configurations() string {
	return c.survey(func(s *Server) string {
		if now := s.configuration; len(now.OldVoters) > 0 {
			return fmt.Sprintf("old voters %v, new voters %v", now.OldVoters, now.Voters)
		}
		return fmt.Sprint("voters ", s.configuration.Voters)
	})
}

// stall explains a wait that has timed out.
type stall struct {
	missing   string // is completed by the time limit, as in "no leader within 20s"
	obstacle  string // what would hold up even a correct Raft, such as a partition; "" if nothing would
	got, want string

	briefGot, briefWant string // their brief forms, if they compare values; see evidence
}

// violation reports the stall. The obstacle is in the first sentence, so that nobody looks for a bug that is not there.
func (s stall) violation(limit string) *violation {
	rule := "Liveness: " + s.missing + " " + limit
	if s.obstacle != "" {
		rule += ": " + s.obstacle
	}
	got, want := evidence{s.got, cmp.Or(s.briefGot, s.got)}, evidence{s.want, cmp.Or(s.briefWant, s.want)}
	return broke(rule, "%s", got).wantBelow("%s", want)
}

func (c *Cluster) noLeader() stall {
	return stall{
		missing:  "no leader",
		obstacle: c.splitMajority(),
		got:      c.roles(),
		want:     "one server wins an election, and a majority is in its term",
	}
}

func (c *Cluster) notCommitted(what string) stall {
	return c.diagnose("the command "+what+" was not committed", "the leader replicates the entry to a majority and commits it")
}

func (c *Cluster) notApplied(s *Server, commands ...string) stall {
	applied, expected := contrastCommands(s.Applied(), commands)
	got, want := evidencef("it has applied %s", applied), evidencef("it has applied %s", expected)
	if lag, _ := s.lagBehind(c.Leader()); lag != "" {
		got = evidencef("%s; %s", got, lag)
	}
	return stall{
		missing:   s.String() + " did not apply the expected commands",
		obstacle:  cmp.Or(c.extraCommands(s, commands), c.partitioned(s)),
		got:       got.whole,
		want:      want.whole,
		briefGot:  got.brief,
		briefWant: want.brief,
	}
}

// diagnose follows an entry from the leader's log to every state machine, and reports the first stage that it has not
// passed. If it finds none, it describes all the servers and reports goal as what was wanted.
func (c *Cluster) diagnose(missing, goal string) stall {
	l := c.Leader()
	if l == nil {
		election := c.noLeader()
		return stall{missing: missing, obstacle: election.obstacle, got: "no leader has a majority; " + election.got, want: election.want}
	}
	if got, want := c.uncommitted(l); got != "" {
		return stall{missing: missing, got: got, want: want}
	}
	for _, s := range c.members() {
		if got, want := s.lagBehind(l); got != "" {
			return stall{missing: missing, got: got, want: want}
		}
	}
	return stall{missing: missing, got: c.progress(), want: goal}
}

// uncommitted describes the last entry that the leader l could commit but has not. got is "" if there is none.
func (c *Cluster) uncommitted(l *Server) (got, want string) {
	for i := len(l.log()); i > max(l.status.CommitIndex, 0) && l.log()[i-1].Term == l.status.Term; i-- {
		has := func(s *Server) bool { return s.sharedWith(l) >= i }
		if !c.quorum(l.configuration, has) {
			continue
		}
		if len(c.servers) == 1 {
			return fmt.Sprintf("the leader has entry %d, but its commitIndex is still %d", i, l.status.CommitIndex),
				fmt.Sprintf("commitIndex is %d, because the leader's own copy is a majority", i)
		}
		return fmt.Sprintf("a majority has entry %d, but the leader (%v) still has commitIndex %d", i, l, l.status.CommitIndex),
			fmt.Sprintf("the followers acknowledge the entry, and the leader counts their replies and advances commitIndex to %d", i)
	}
	return "", ""
}

// lagBehind says what s has yet to do to catch up with the leader l, which can be nil. got is "" if there is nothing.
func (s *Server) lagBehind(l *Server) (got, want string) {
	switch {
	case l == nil || s.Node() == nil:
		return "", ""
	case s != l && len(s.bulk().applied) < len(l.log()) && !s.reaches(l):
		return fmt.Sprintf("%v is partitioned from the leader (%v)", s, l), "it catches up once the partition has healed"
	case s.sharedWith(l) < len(l.log()):
		return fmt.Sprintf("the leader's log ends at index %d, but %v's matches it only up to index %d", len(l.log()), s, s.sharedWith(l)),
			fmt.Sprintf("the leader sends the missing entries, and %v stores them", s)
	case s.status.CommitIndex < l.status.CommitIndex:
		return fmt.Sprintf("%v has all the entries, but its commitIndex is %d and the leader's is %d", s, s.status.CommitIndex, l.status.CommitIndex),
			"it learns the leader's commitIndex from LeaderCommit"
	case len(s.bulk().applied) < s.status.CommitIndex:
		return fmt.Sprintf("%v has commitIndex %d, but has delivered entries only up to index %d", s, s.status.CommitIndex, len(s.bulk().applied)),
			"it delivers every committed entry to its state machine"
	}
	return "", ""
}

// sharedWith returns the index up to which two servers' logs match.
func (s *Server) sharedWith(other *Server) int {
	n := min(len(s.log()), len(other.log()))
	for n > 0 && s.log()[n-1].Term != other.log()[n-1].Term {
		n--
	}
	return n
}
