//go:build long

package explore_test

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"raftkv/cmd/raftkv/page"
	"raftkv/internal/explore"
	"raftkv/internal/scenario"
	"raftkv/internal/sim"
	"raftkv/internal/trace"
	"raftkv/internal/viewer"
	"raftkv/raft"
)

var seeds = flag.Int("seeds", 6, "the number of simulator seeds whose narration is checked")

// step is what a trace says about one step of a server.
type step struct {
	was, now    trace.Step
	oldLog, log []int // the terms
	got         trace.Send
	labels      []string        // the true ones for got
	votes       []raft.ServerID // of the others, in this term
	round       raft.Round      // the latest that it has seen in this term since its start
	resets      bool            // it has restarted the election timer
	words       []string        // the groups of a claim's pattern, from 1
}

func (s step) n(group int) int { n, _ := strconv.Atoi(s.words[group]); return n }

func (s step) reply() raft.Body {
	if i := slices.IndexFunc(s.now.Sends, func(m raft.Message) bool { return m.To == s.got.From }); i >= 0 {
		return s.now.Sends[i].Body
	}
	return nil
}

func as[T raft.Body](body any) T { b, _ := body.(T); return b }

func (s step) grants() bool { return as[raft.RequestVoteReply](s.reply()).VoteGranted }

func (s step) refuses() bool {
	_, vote := s.reply().(raft.RequestVoteReply)
	pre, preVote := s.reply().(raft.PreVoteReply)
	return vote && !s.grants() || preVote && !pre.VoteGranted
}

// isAhead reports whether the trace shows that the server's log is more up to date than the candidate's.
func (s step) isAhead() bool {
	vote, pre := as[raft.RequestVoteArgs](s.got.Body), as[raft.PreVoteArgs](s.got.Body)
	theirs := []int{int(vote.LastLogTerm + pre.LastLogTerm), int(vote.LastLogIndex + pre.LastLogIndex)}
	return len(s.log) > 0 && slices.Compare([]int{s.log[len(s.log)-1], len(s.log)}, theirs) > 0
}

func (s step) rejects(index int) bool {
	return s.reply() != nil && !as[raft.AppendEntriesReply](s.reply()).Success && int(as[raft.AppendEntriesArgs](s.got.Body).PrevLogIndex) == index
}

func (s step) gotTerm() int  { return int(raft.Message{Body: as[raft.Body](s.got.Body)}.Term()) }
func (s step) ignores() bool { return s.reply() == nil && s.now.Term == s.was.Term }

// counted returns how many of a candidate's votes, including its own, come from voters.
func (s step) counted() (n int) {
	for _, id := range append(slices.Clone(s.votes), s.now.Server) {
		if s.now.Configuration.IsVoter(id) {
			n++
		}
	}
	return n
}

// removes reports whether a message has made the server remove an entry that no snapshot covers.
func (s step) removes() bool {
	first := max(int(s.now.First)-1, 0)
	if s.got.Body == nil || first >= len(s.oldLog) {
		return false
	}
	return len(s.log) < len(s.oldLog) || !slices.Equal(s.log[first:len(s.oldLog)], s.oldLog[first:])
}

// omission returns what a step's sentences must mention but do not, or "".
func (s step) omission(line *page.Line) string {
	says := func(words string) bool { return !line.Dull && strings.Contains(line.Text, words) }
	switch {
	case s.refuses() && !says("refuses"), s.grants() && !says("votes for"):
		return "the voter's decision"
	case s.removes() && !says("overwrites") && !says("discards"):
		return "the removed entries"
	}
	return ""
}

func becomes(state string) func(step) bool {
	return func(s step) bool {
		return s.now.State == state && (s.was.State != state || s.was.Term != s.now.Term) && (len(s.words) == 1 || int(s.now.Term) == s.n(1))
	}
}

func commits(s step) bool {
	return int(s.now.Commit) == s.n(len(s.words)-1) && s.was.Commit < s.now.Commit
}
func restarts(s step) bool { return s.was.Down && !s.now.Down }

// ends reports whether a claim such as "entries 3 to 5 (terms 1 to 2)" describes the end of a log.
func (s step) ends(log []int) bool {
	numbers := regexp.MustCompile(`\d+`)
	indexes, terms := numbers.FindAllString(s.words[1], -1), numbers.FindAllString(s.words[2], -1)
	first, _ := strconv.Atoi(indexes[0])
	return indexes[len(indexes)-1] == fmt.Sprint(len(log)) && terms[0] == fmt.Sprint(log[first-1]) && terms[len(terms)-1] == fmt.Sprint(log[len(log)-1])
}

// stepClaims has everything that a sentence or a box can say about a step. A sentence's subject, "Server 2", is left out.
var stepClaims = map[string]func(s step) bool{
	"crashes":                             func(s step) bool { return s.now.Down && !s.was.Down },
	"restarts":                            restarts,
	"restarts with whatever it has saved": restarts,
	"starts a pre-vote":                   becomes("precandidate"),
	"starts term # and asks for votes":    becomes("candidate"),
	"candidate in term #":                 becomes("candidate"),
	"is now the leader of term #":         becomes("leader"),
	"leader in term #":                    becomes("leader"),
	"follower in term #":                  becomes("follower"),
	"steps down":                          func(s step) bool { return s.was.State == "leader" && s.now.State != "leader" },
	"moves to term #":                     func(s step) bool { return int(s.now.Term) == s.n(1) && s.was.Term != s.now.Term },

	"votes for itself":                           func(s step) bool { return s.now.VotedFor == s.now.Server },
	"votes for server #":                         func(s step) bool { return s.grants() && int(s.got.From) == s.n(1) },
	"reloads its vote for server #":              func(s step) bool { return restarts(s) && int(s.now.VotedFor) == s.n(1) },
	"forgets its vote for server #":              func(s step) bool { return int(s.was.VotedFor) == s.n(1) && s.now.VotedFor == 0 },
	"That makes # votes so far":                  func(s step) bool { return s.now.State == "candidate" && s.counted() == s.n(1) },
	"refuses":                                    step.refuses,
	"refuses: it has already voted for itself":   func(s step) bool { return s.refuses() && s.now.VotedFor == s.now.Server },
	"refuses: it has already voted for server #": func(s step) bool { return s.refuses() && int(s.now.VotedFor) == s.n(1) },
	"refuses: it is already in term #":           func(s step) bool { return s.refuses() && int(s.was.Term) == s.n(1) && s.gotTerm() < s.n(1) },
	"refuses: its log is more up to date than server #’s": func(s step) bool {
		return s.refuses() && int(s.got.From) == s.n(1) && s.isAhead()
	},
	"must not count this vote: it is from term #":          func(s step) bool { return s.gotTerm() == s.n(1) && s.n(1) < int(s.now.Term) },
	"ignores the request":                                  func(s step) bool { return s.reply() == nil },
	"ignores the request: it is the leader":                func(s step) bool { return s.ignores() && s.now.State == "leader" },
	"ignores the request: it still has a leader":           func(s step) bool { return s.ignores() && s.now.Leader != 0 },
	"ignores the TimeoutNow":                               step.ignores,
	"ignores the TimeoutNow: it has already seen round #":  func(s step) bool { return s.ignores() && int(s.round) == s.n(1) },
	"is no longer a voter, so it transfers its leadership": func(s step) bool { return s.was.State == "leader" },

	"That is its first vote, because it is not a voter itself": func(s step) bool { return s.counted() == 1 && !s.now.Configuration.IsVoter(s.now.Server) },
	"It needs a majority of both the old and the new voters":   func(s step) bool { return s.now.Configuration.Joint() },
	"resets its election timer, as it does at every heartbeat": func(s step) bool { return s.resets && s.got.Type == "AppendEntriesArgs" },

	"discards entr* (term*)": func(s step) bool { return s.removes() && s.ends(s.oldLog) },
	"overwrites entr* (term*) with the leader’s entr* (term*)": func(s step) bool {
		replacement := step{words: s.words[2:]}
		return s.removes() && s.ends(s.oldLog) && replacement.ends(s.log)
	},

	"rejects the request: it has no entry #": func(s step) bool { return s.rejects(s.n(1)) && int(s.now.Last) < s.n(1) },
	"rejects the request: its entry # is from term #, not #": func(s step) bool {
		return s.rejects(s.n(1)) && s.log[s.n(1)-1] == s.n(2) && int(as[raft.AppendEntriesArgs](s.got.Body).PrevLogTerm) == s.n(3)
	},
	"The leader raises that follower’s matchIndex to #": func(s step) bool {
		return int(as[raft.AppendEntriesReply](s.got.Body).MatchIndex+as[raft.InstallSnapshotReply](s.got.Body).MatchIndex) == s.n(1)
	},
	"The leader lowers that follower’s nextIndex to #": func(s step) bool {
		var last raft.Body // a round of heartbeats for a read can precede the probe
		for _, m := range s.now.Sends {
			if m.To == s.got.From {
				last = m.Body
			}
		}
		probe, probes := last.(raft.AppendEntriesArgs)
		return s.now.Progress[int(s.got.From)][0] == s.n(1) && (!probes || int(probe.PrevLogIndex)+len(probe.Entries) == s.n(1)-1)
	},
	"keeps entr* #: nothing in the message conflicts": func(s step) bool { return s.was.Last == s.now.Last && int(s.now.Last) == s.n(2) },
	"appends entry #: $":                              func(s step) bool { return s.was.Last < s.now.Last && int(s.now.Last) == s.n(1) },
	"appends entr* (term*)":                           func(s step) bool { return s.ends(s.log) },
	"removes entr* (term*)":                           func(s step) bool { return s.ends(s.oldLog) },
	"removes entr* #":                                 func(s step) bool { return s.now.Last < s.was.Last && int(s.was.Last) == s.n(2) },
	"commits entry #":                                 commits,
	"commits up to entry #":                           commits,
	"commits entries # to #":                          func(s step) bool { return commits(s) && int(s.was.Commit)+1 == s.n(1) },
	"its commit index falls to #":                     func(s step) bool { return int(s.now.Commit) == s.n(1) && s.now.Commit < s.was.Commit },

	"now has a snapshot up to entry #": func(s step) bool { return int(s.now.Snapshot) == s.n(1) },
	"installs the snapshot of entr* #": func(s step) bool { return int(s.now.Snapshot) == s.n(2) && s.was.Commit < s.now.Snapshot },
	"compacts its log up to entry #":   func(s step) bool { return int(s.now.First)-1 == s.n(1) && s.n(1) <= int(s.was.Commit) },
}

var stepPatterns = func() map[string]*regexp.Regexp {
	all := map[string]*regexp.Regexp{}
	for claim := range stepClaims {
		all[claim] = regexp.MustCompile(explore.Pattern(claim).String() + "$")
	}
	return all
}()

// holds reports whether a sentence or a box is known and true.
func (s step) holds(text string) bool {
	if slices.ContainsFunc(s.labels, func(label string) bool {
		return text == fmt.Sprintf("Server %d to server %d: “%s”", s.got.From, s.now.Server, label)
	}) {
		return true
	}
	text = strings.TrimPrefix(text, fmt.Sprintf("Server %d ", s.now.Server))
	for claim, pattern := range stepPatterns {
		if s.words = pattern.FindStringSubmatch(text); s.words != nil && stepClaims[claim](s) {
			return true
		}
	}
	return false
}

// facts are the steps of a trace, and the true labels of its messages in the order in which they end.
type facts struct {
	steps  []*step
	arrows [][]string

	latest  map[raft.ServerID]*step
	senders map[string][]*step // by message: the steps that have decided to send it
	sent    map[uint64]trace.Send
	labels  map[uint64][]string
}

func (f *facts) take(line trace.Line) {
	switch l := line.(type) {
	case trace.Step:
		f.takeStep(l)
	case trace.Log:
		s := f.latest[l.Server]
		s.log = slices.Clone(s.oldLog[:l.From-1])
		for _, e := range l.Entries {
			s.log = append(s.log, int(e.Term))
		}
	case trace.Timer:
		f.latest[l.Server].resets = l.Due != 0
	case trace.Send:
		f.sent[l.Message] = l
		for _, s := range f.senders[fmt.Sprint(l.From, l.To, l.Text)] {
			sender := page.Server{Term: int(s.now.Term), VotedFor: int(s.now.VotedFor), Log: make([]page.Entry, min(s.now.Last, 1))}
			f.labels[l.Message] = append(f.labels[l.Message], explore.TrueLabels(as[raft.Body](l.Body), sender, int(l.To))...)
			if s.refuses() && !s.isAhead() && s.gotTerm() >= sender.Term && (sender.VotedFor == 0 || l.Type == "PreVoteReply") { // the trace shows no reason
				f.labels[l.Message] = append(f.labels[l.Message], "vote refused", "pre-vote refused")
			}
		}
		if l.Lost != "" {
			f.arrows = append(f.arrows, f.labels[l.Message])
		}
	case trace.Arrive:
		f.arrows = append(f.arrows, f.labels[l.Message])
	}
}

func (f *facts) takeStep(l trace.Step) {
	before := cmp.Or(f.latest[l.Server], &step{})
	s := &step{was: before.now, now: l, oldLog: before.log, log: before.log, got: f.sent[l.Message], labels: f.labels[l.Message]}
	if !l.Down && l.Term == s.was.Term {
		s.votes, s.round = before.votes, before.round
	}
	if vote := as[raft.RequestVoteReply](s.got.Body); vote.VoteGranted && vote.Term == l.Term && !slices.Contains(s.votes, s.got.From) {
		s.votes = append(slices.Clone(s.votes), s.got.From)
	}
	if args := as[raft.AppendEntriesArgs](s.got.Body); args.Term == l.Term {
		s.round = max(s.round, args.Round)
	}
	for _, m := range l.Sends {
		key := fmt.Sprint(m.From, m.To, trace.Message(m))
		f.senders[key] = append(f.senders[key][max(0, len(f.senders[key])-2):], s)
	}
	f.steps, f.latest[l.Server] = append(f.steps, s), s
}

// checkRecorded compares the labels of a link's run, and the sentences and boxes of its steps, with the run's trace.
func checkRecorded(t *testing.T, link string, record func(take func(trace.Line))) (statements, labels int) {
	f := &facts{latest: map[raft.ServerID]*step{}, senders: map[string][]*step{}, sent: map[uint64]trace.Send{}, labels: map[uint64][]string{}}
	var lines []trace.Line
	record(func(line trace.Line) {
		lines = append(lines, line)
		f.take(line)
	})
	run, err := viewer.Viewer{Root: "../.."}.Follow(t.Context(), link)
	require.NoError(t, err)
	assert.Empty(t, earlyReplies(run), link)
	checkStatements(t, link, run, lines)
	checkTimers(t, link, run)
	boxes := map[int][]string{}
	for _, row := range run.Rows {
		boxes[row.Frame] = append(boxes[row.Frame], row.Notes...)
	}
	for i, frame := range run.Frames {
		for _, m := range frame.World.Messages {
			if !slices.Contains(f.arrows[labels], strings.TrimSuffix(m.Text, " (delayed)")) {
				t.Errorf("%s&at=%d: the label %q is not one of %q", link, i, m.Text, f.arrows[labels])
			}
			labels++
		}
		if len(f.steps) == 0 || frame.Line.Detail != f.steps[0].now.Summary() { // no server takes a step
			continue
		}
		s := f.steps[0]
		f.steps = f.steps[1:]
		text := strings.TrimPrefix(frame.Line.Text+" ", fmt.Sprintf("Server %d: %s. ", s.now.Server, s.now.What))
		sentences := strings.Split(text, ". ")
		for _, said := range append(sentences[:len(sentences)-1], boxes[i]...) {
			if statements++; !s.holds(said) {
				t.Errorf("%s&at=%d: %q is false or unknown: %s", link, i, said, frame.Line.Detail)
			}
		}
		if missing := s.omission(frame.Line); missing != "" {
			t.Errorf("%s&at=%d: %q omits %s", link, i, text, missing)
		}
	}
	require.Empty(t, f.steps, link)
	return statements, labels
}

func TestStoriesAreToldTruly(t *testing.T) {
	files, err := filepath.Glob("../../docs/stories/*.txt")
	require.NoError(t, err)
	require.NotEmpty(t, files)
	statements, labels := 0, 0
	for _, file := range files {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		story, err := scenario.Parse(file, string(text))
		require.NoError(t, err)
		s, l := checkRecorded(t, "story="+strings.TrimSuffix(filepath.Base(file), ".txt"), story.Trace)
		statements, labels = statements+s, labels+l
	}
	t.Logf("%d stories, %d statements, %d labels", len(files), statements, labels)
}

func TestSeedsAreToldTruly(t *testing.T) {
	statements, labels := 0, 0
	for seed := range uint64(*seeds) {
		s, l := checkRecorded(t, fmt.Sprint("replay=", seed+1), func(take func(trace.Line)) { sim.RunSeed(sim.Config{Profile: sim.Full, Trace: take}, seed+1) })
		statements, labels = statements+s, labels+l
	}
	t.Logf("%d seeds, %d statements, %d labels", *seeds, statements, labels)
}
