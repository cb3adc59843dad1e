package demo

import (
	"encoding/json"
	"io"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/cmd/raftkv/page"
	"raftkv/raft"
)

// recording is a recorder whose reports are made up. Times are in milliseconds.
type recording struct {
	*recorder
	t     *testing.T
	state map[int]page.Server
}

func newRecording(t *testing.T) *recording {
	r := &recording{newRecorder(3), t, map[int]page.Server{}}
	for id := 1; id <= 3; id++ {
		r.state[id] = page.Server{ID: id, State: "follower"}
	}
	return r
}

func (r *recording) at(ms int) time.Time { return r.began.Add(time.Duration(ms) * time.Millisecond) }

func (r *recording) reportOf(id, ms int, m raft.Message, arrived bool) {
	line, err := json.Marshal(report{At: r.at(ms), Server: r.state[id], Message: page.Say(m), Arrived: arrived})
	require.NoError(r.t, err)
	r.report(line)
}

// message is sent at one time and arrives at another one, or never if that is 0.
func (r *recording) message(from, sent, to, arrived int, body raft.Body) {
	m := raft.Message{From: raft.ServerID(from), To: raft.ServerID(to), Body: body}
	if arrived != 0 {
		r.reportOf(to, arrived, m, true)
	}
	r.reportOf(from, sent, m, false) // what another process says can come later
}

func (r *recording) is(id int, state string, term int) {
	r.state[id] = page.Server{ID: id, State: state, Term: term}
}

// told returns all frames since the last call, up to a time.
func (r *recording) told(ms int) (world page.World, texts []string, messages []page.Message) {
	_, before, _ := r.since(0)
	r.tell(r.at(ms))
	frames, _, _ := r.since(before)
	for _, data := range frames {
		var f page.Frame
		require.NoError(r.t, json.Unmarshal(data, &f))
		world = f.World
		messages = append(messages, f.World.Messages...)
		if f.Line != nil {
			texts = append(texts, f.Line.Text)
		}
	}
	return world, texts, messages
}

// An election is told with its cause, and its messages with their times.
func TestRecorderTellsAnElection(t *testing.T) {
	r := newRecording(t)
	r.is(1, "leader", 1)
	r.message(1, 10, 2, 12, raft.AppendEntriesArgs{Term: 1})
	r.told(100)

	r.is(2, "candidate", 2)
	r.message(2, 512, 1, 0, raft.RequestVoteArgs{Term: 2})
	r.message(2, 512, 3, 514, raft.RequestVoteArgs{Term: 2})
	r.is(3, "follower", 2)
	r.message(3, 516, 2, 518, raft.RequestVoteReply{Term: 2, AskedTerm: 2, VoteGranted: true})
	r.is(2, "leader", 2)
	r.message(2, 519, 3, 521, raft.AppendEntriesArgs{Term: 2})
	world, texts, messages := r.told(1000)

	require.Equal(t, []string{
		"Server 2 has received no heartbeat from server 1 for 500 ms, so it times out. It starts term 2, votes for itself and asks for votes.",
		"Server 2 is now the leader of term 2, with 2 of 3 votes, including its own. It had received no heartbeat from server 1 for 500 ms.",
	}, texts)
	require.Equal(t, "leader", world.Servers[1].State)
	require.Equal(t, []page.Message{
		{From: 2, To: 3, Sent: 512, Arrived: 514, Kind: "vote", Term: 2, Text: "RequestVote, term 2"},
		{From: 3, To: 2, Sent: 516, Arrived: 518, Kind: "yes", Term: 2, Text: "vote granted"},
		{From: 2, To: 3, Sent: 519, Arrived: 521, Kind: "beat", Term: 2, Text: "heartbeat, term 2"},
		{From: 2, To: 1, Sent: 512, Kind: "vote", Term: 2, Text: "RequestVote, term 2"}, // lost
	}, messages)
}

// A heartbeat that got lost must not take the place of the next one, which says the same.
func TestRecorderFindsTheRightMessage(t *testing.T) {
	r := newRecording(t)
	r.message(1, 10, 2, 0, raft.AppendEntriesArgs{Term: 1})
	r.message(1, 60, 2, 61, raft.AppendEntriesArgs{Term: 1})
	_, _, messages := r.told(1000)
	require.Len(t, messages, 2)
	require.Equal(t, []float64{60, 61}, []float64{messages[0].Sent, messages[0].Arrived})
	require.Equal(t, []float64{10, 0}, []float64{messages[1].Sent, messages[1].Arrived})
}

// After reports were dropped, nobody knows which messages got lost.
func TestRecorderDoesNotInventLosses(t *testing.T) {
	r := newRecording(t)
	r.message(1, 10, 2, 0, raft.AppendEntriesArgs{Term: 1})
	line, err := json.Marshal(report{At: r.at(20), Server: r.state[2], Missed: 7})
	require.NoError(t, err)
	r.report(line)
	_, _, messages := r.told(1000)
	require.Empty(t, messages)
}

// A report that a server sent before its crash can come after it.
func TestRecorderKeepsTheOrderOfACrash(t *testing.T) {
	r := newRecording(t)
	r.is(1, "leader", 1)
	r.message(1, 10, 2, 11, raft.AppendEntriesArgs{Term: 1})
	r.fault(1, "down")
	crash := time.Since(r.began)
	r.message(1, 0, 2, 0, raft.AppendEntriesArgs{Term: 1})
	world, texts, _ := r.told(int(crash.Milliseconds()) + 1000)
	require.Equal(t, "down", world.Servers[0].State)
	require.Contains(t, texts[len(texts)-1], "Server 1 has crashed.")
}

func TestRecorderTellsOnceThatAServerHasCaughtUp(t *testing.T) {
	r := newRecording(t)
	r.world.Servers[0].Commit = 6
	r.fault(3, "starting")
	now := int(time.Since(r.began).Milliseconds()) + 1
	r.told(now)
	toldAtCommit := func(commit int) []string {
		now += 10
		r.state[3] = page.Server{ID: 3, State: "follower", Term: 2, Leader: 1, Commit: commit}
		r.reportOf(3, now, raft.Message{From: 1, To: 3, Body: raft.AppendEntriesArgs{Term: 2}}, true)
		_, texts, _ := r.told(now)
		return texts
	}
	require.Empty(t, toldAtCommit(5))
	require.Equal(t, []string{"Server 3 has caught up after its restart and is following server 1."}, toldAtCommit(6))
	require.Empty(t, toldAtCommit(7))
}

// hear passes on a server's waiting reports.
func (r *recording) hear(from *reporter) {
	for len(from.reports) > 0 {
		line, err := json.Marshal(<-from.reports)
		require.NoError(r.t, err)
		require.True(r.t, r.report(line))
	}
}

// toldSoFar is told up to the present.
func (r *recording) toldSoFar() (page.World, []string) {
	world, texts, _ := r.told(int(time.Since(r.began).Milliseconds()) + 1)
	return world, texts
}

func TestRecorderWaitsForTheSlowestServer(t *testing.T) {
	r := newRecording(t)
	r.message(1, 900, 2, 901, raft.AppendEntriesArgs{Term: 1})
	r.message(3, 300, 1, 0, raft.AppendEntriesReply{Term: 1})
	require.WithinDuration(t, r.at(300), r.horizon(r.at(1000)), 0)
	r.fault(3, "paused")
	require.WithinDuration(t, r.at(900), r.horizon(r.at(1000)), 0)
	require.WithinDuration(t, r.at(9000).Add(-maxDelay), r.horizon(r.at(9000)), 0)
}

// An overloaded server drops messages, but neither its change of role nor its log.
func TestOverloadLosesNoState(t *testing.T) {
	r, server := newRecording(t), newReporter(1)
	server.role(raft.Status{State: raft.Leader, Term: 1})
	for range 2 * maxBacklog {
		server.message(raft.Status{}, raft.Message{From: 1, To: 2, Body: raft.AppendEntriesArgs{Term: 1}}, false)
	}
	server.Saved(raft.Save{CurrentTerm: 1, FirstIndex: 1, Entries: logOf(1, tickAt(1))})
	server.role(raft.Status{State: raft.Follower, Term: 1})
	r.hear(server)
	world, texts := r.toldSoFar()
	require.Contains(t, texts, "Server 1 has not heard from a majority in time, so it steps down.")
	require.Len(t, world.Servers[0].Log, 1)
}

// A resumed server can report before the demo has recorded the resumption.
func TestResumedLeaderStepsDown(t *testing.T) {
	r, server := newRecording(t), newReporter(1)
	server.role(raft.Status{State: raft.Leader, Term: 1})
	r.hear(server)
	r.fault(1, "paused")
	server.role(raft.Status{State: raft.Follower, Term: 2})
	r.hear(server)
	r.fault(1, "resumed")
	_, texts := r.toldSoFar()
	require.Equal(t, []string{"Server 1 resumes. It does not know that it was paused.", "Server 1 sees term 2 and steps down."}, texts[2:])
}

func TestWriteWithoutAMajoritySaysSo(t *testing.T) {
	for want, cuts := range map[string][][2]int{"no server can reach a majority": {{2, 3}}, "given up waiting": {{1, 3}}} {
		r := newRecording(t)
		r.fault(1, "down")
		r.cut(cuts)
		v, call := newVisitor(nil, r.recorder), page.Call{Server: 3, Attempts: 1}
		require.NoError(t, v.tab("a").begin(wish{Path: api.PathPut, Key: "k"}))
		v.note(call, "a")
		v.end(call, v.tab("a"), answer{RespStatus: api.StatusNotLeader}, false)
		_, texts := r.toldSoFar()
		require.Contains(t, texts[len(texts)-1], want)
	}
}

func TestRefusedVoteHasItsReason(t *testing.T) {
	for votedFor, want := range map[raft.ServerID]string{1: "vote refused: already voted", raft.None: "vote refused: log is behind"} {
		r, m := newRecording(t), raft.Message{From: 1, To: 2, Body: raft.RequestVoteReply{Term: 2, AskedTerm: 2}}
		voter, status := newReporter(1), raft.Status{ID: 1, Term: 2, VotedFor: votedFor}
		voter.role(status)
		voter.message(status, m, false)
		r.hear(voter)
		now := int(time.Since(r.began).Milliseconds()) + 1
		r.reportOf(2, now, m, true)
		world, _, messages := r.told(now)
		require.Equal(t, want, messages[0].Text)
		require.Equal(t, int(votedFor), world.Servers[0].VotedFor)
	}
}

// A killed process can take longer to end than the others need for an election.
func TestCrashIsRecordedBeforeTheProcessHasEnded(t *testing.T) {
	if os.Getenv("DEMO_TEST_CHILD") != "" {
		_, _ = io.Copy(io.Discard, os.Stdin) // until it is killed
		return
	}
	process := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
	process.Env = append(os.Environ(), "DEMO_TEST_CHILD=1")
	control, err := process.StdinPipe()
	require.NoError(t, err)
	require.NoError(t, process.Start())
	r, c := newRecording(t), &child{id: 1, process: process, control: control, exited: make(chan struct{})}
	d := &demo{out: io.Discard, recorder: r.recorder, answering: make([]bool, 3), known: make([]api.StatusResponse, 3)}
	var recorded int
	go func() {
		_ = process.Wait() // it reports the kill
		r.mu.Lock()
		recorded = len(r.events)
		r.mu.Unlock()
		close(c.exited)
	}()
	d.crash(c)
	require.Equal(t, 1, recorded)
	require.Len(t, r.events, 1)
}

func TestLeaderHasTheEntriesThatItSends(t *testing.T) {
	r, leader, entries := newRecording(t), newReporter(1), []raft.LogEntry{{Term: 1, Kind: raft.EntryEmpty}}
	leader.Saved(raft.Save{CurrentTerm: 1, FirstIndex: 1})
	for to := range raft.ServerID(2) {
		leader.message(raft.Status{}, raft.Message{From: 1, To: to + 2, Body: raft.AppendEntriesArgs{Term: 1, Entries: entries}}, false)
	}
	for _, unsaved := range []int{1, 0} {
		r.hear(leader)
		world, _ := r.toldSoFar()
		require.Len(t, world.Servers[0].Log, 1)
		require.Equal(t, unsaved, world.Servers[0].Unsaved)
		leader.Saved(raft.Save{CurrentTerm: 1, FirstIndex: 1, Entries: entries})
	}
}
