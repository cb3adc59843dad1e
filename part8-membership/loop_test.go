package raft

// These tests check the promises of server.go. One real Server runs in virtual time, and the test plays its peers.

import (
	"encoding/gob"
	"errors"
	"io"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/internal/parttest/rig"
)

// fixture is server 1 of three. The test speaks for server 2, and server 3 is down.
type fixture struct {
	*Server
	t        *testing.T
	incoming rig.Listener
	sent     chan Message // to server 2
	applied  chan CommitEntry
}

func newFixture(t *testing.T) *fixture {
	f := &fixture{t: t, incoming: make(rig.Listener, 2), sent: make(chan Message, 64)}
	f.applied = make(chan CommitEntry)
	peers := map[ServerID]string{2: "", 3: ""}
	var err error
	f.Server, err = NewServer(1, f.incoming, peers, []ServerID{1, 2, 3}, NewMapStorage(), f.applied)
	require.NoError(t, err, "NewServer must accept an empty storage")
	require.Equal(t, 150*time.Millisecond, f.ElectionTimeout, "the default election timeout is wrong")
	require.NotNil(t, f.status.Load(), "Status must work before the first step")
	f.peers, f.outboxes[2] = nil, f.sent // the test reads the outbox itself, so the server opens no sockets
	t.Cleanup(f.stop)
	return f
}

func (f *fixture) stop() {
	f.t.Helper()
	rig.Wait(f.t, "Shutdown to end all of the server's goroutines", func() { _ = f.Shutdown() })
}

// connect opens a connection to the server, which is closed at the end of the test.
func (f *fixture) connect() net.Conn {
	f.t.Helper()
	require.NoError(f.t, f.ctx.Err(), "the server has stopped for no reason")
	conn := f.incoming.Dial()
	_ = conn.SetDeadline(time.Now().Add(time.Second)) // fails only if the server has already hung up
	f.t.Cleanup(func() { _ = conn.Close() })
	return conn
}

// deliver sends a message from server 2 on a new connection, and waits until the server is idle.
func (f *fixture) deliver(body Body) net.Conn {
	f.t.Helper()
	conn := f.connect()
	require.NoError(f.t, gob.NewEncoder(conn).Encode(Message{2, 1, body}), "the server must accept a connection and read a %T from it", body)
	synctest.Wait()
	return conn
}

// expect checks that the next message to server 2 has the same type as want.
func (f *fixture) expect(what string, want Body) {
	f.t.Helper()
	require.IsType(f.t, want, rig.Receive(f.t, what, f.sent).Body, "the next message must be %s", what)
}

// lead starts the server and makes it the leader of term 1.
func (f *fixture) lead() {
	f.t.Helper()
	f.Serve()
	f.expect("a pre-vote request after the election timeout", PreVoteArgs{})
	f.deliver(PreVoteReply{VoteGranted: true, Attempt: 1})
	f.expect("a vote request after the election timeout", RequestVoteArgs{})
	f.deliver(RequestVoteReply{Term: 1, VoteGranted: true, AskedTerm: 1})
	require.True(f.t, f.IsLeader(), "a server that receives a majority of the votes must report that it is the leader")
	f.expect("the new leader's first heartbeat", AppendEntriesArgs{})
}

// acknowledge tells the leader that server 2 has its log up to index.
func (f *fixture) acknowledge(index Index) {
	f.t.Helper()
	f.deliver(AppendEntriesReply{Term: 1, Success: true, AskedTerm: 1, MatchIndex: index})
}

func (f *fixture) submit(command string) (s Submitted) {
	f.t.Helper()
	rig.Wait(f.t, "Submit to return", func() { s.Index, s.Term, s.Err = f.Submit([]byte(command)) })
	return s
}

func TestServerSendsHeartbeats(t *testing.T) {
	rig.Run(t, func(t *testing.T) {
		f := newFixture(t)
		f.lead()
		for range 10 { // longer than any election timeout
			last := time.Now()
			f.expect("an idle leader's next heartbeat, without which its followers start an election", AppendEntriesArgs{})
			require.Equal(t, f.ElectionTimeout/3, time.Since(last), "heartbeats must be a third of the election timeout apart")
			f.acknowledge(1)
		}
	})
}

func TestServerFollowsWhileHeartbeatsArrive(t *testing.T) {
	rig.Run(t, func(t *testing.T) {
		f := newFixture(t)
		f.ElectionTimeout = time.Hour // long enough to expose a timer that run creates but does not stop
		f.Serve()
		for range 10 {
			f.deliver(AppendEntriesArgs{Term: 1, LeaderID: 2})
			f.expect("the reply to a heartbeat", AppendEntriesReply{})
			time.Sleep(f.ElectionTimeout / 3)
			require.Zero(t, len(f.sent), "a follower that receives regular heartbeats must send nothing but replies")
		}
		require.Equal(t, &NotLeaderError{Leader: 2, Term: 1}, f.submit("x=1").Err, "a follower must refuse a command and name the leader")
	})
}

func TestServerSurvivesAFailedAccept(t *testing.T) {
	rig.Run(t, func(t *testing.T) {
		f := newFixture(t)
		f.Serve()
		failed := time.Now()
		f.incoming <- nil
		f.deliver(AppendEntriesArgs{Term: 1, LeaderID: 2})
		f.expect("the reply to a heartbeat", AppendEntriesReply{})
		require.Positive(t, time.Since(failed), "the server must pause after a failed Accept, or it would spin while the failure lasts")
	})
}

func TestServerDropsMessagesToAnUnreachablePeer(t *testing.T) {
	s, outbox := &Server{ctx: t.Context()}, make(chan Message, 2)
	for range cap(outbox) {
		outbox <- Message{Body: RequestVoteArgs{}}
	}
	close(outbox)
	require.NotPanics(t, func() { s.writeTo("an address without a port", outbox) }, "a server must survive a failure to connect")
	s.wg.Wait()
	require.Zero(t, len(outbox), "after a failure to connect, the server must try again with the next message")
}

func TestServerClosesConnections(t *testing.T) {
	rig.Run(t, func(t *testing.T) {
		f := newFixture(t)
		f.Serve()
		_, err := io.ReadAll(f.deliver(nil))
		require.NoError(t, err, "the server must hang up after a message without a body")

		idle := f.connect()
		synctest.Wait()
		f.stop()
		_, err = io.ReadAll(idle)
		require.NoError(t, err, "Shutdown must close open connections")
	})
}

func TestServerDoesNotLeadAfterShutdown(t *testing.T) {
	rig.Run(t, func(t *testing.T) {
		f := newFixture(t)
		f.lead()
		f.stop()
		require.False(t, f.IsLeader(), "a stopped server must not report that it is the leader")
	})
}

func TestServerShutdownFreesThePort(t *testing.T) {
	rig.Run(t, func(t *testing.T) {
		f := newFixture(t)
		listener := &rig.SlowListener{Listener: f.incoming}
		f.listener = listener
		defer time.Sleep(time.Minute) // lets Close finish even if the test fails
		f.Serve()
		f.stop()
		require.True(t, listener.Closed(), "Shutdown must wait until the listener is closed")
	})
}

func TestServerShutdownEndsTheSenders(t *testing.T) {
	rig.Run(t, func(t *testing.T) {
		f := newFixture(t)
		f.peers = map[ServerID]string{3: ""} // never dialled, because the server stops before its first election
		f.Serve()
		require.NotNil(t, f.outboxes[3], "Serve must give each peer an outbox")
		f.stop()
	})
}

func TestServerShutdownWaitsForTheCurrentStep(t *testing.T) {
	rig.Run(t, func(t *testing.T) {
		f := newFixture(t)
		var stepping atomic.Bool
		f.Trace = func(Status, Event, Effects) {
			stepping.Store(true)
			time.Sleep(time.Millisecond)
			stepping.Store(false)
		}
		defer time.Sleep(time.Second) // lets the step finish even if the test fails
		f.Serve()
		f.deliver(AppendEntriesArgs{Term: 1, LeaderID: 2})
		require.True(t, stepping.Load(), "the server must call Trace after each step")
		f.stop()
		require.False(t, stepping.Load(), "Shutdown returned while the server was still running")
	})
}

func TestServerDeliversEachCommittedEntryOnce(t *testing.T) {
	rig.Run(t, func(t *testing.T) {
		f := newFixture(t)
		f.lead()
		require.Equal(t, Submitted{Index: 2, Term: 1}, f.submit("x=1"), "Submit must return the new entry's index and term")
		for want := 1; want <= 2; want++ {
			f.acknowledge(Index(want))
			got := rig.Receive(t, "a committed entry on commitChan", f.applied)
			require.Equal(t, want, int(got.Index), "commitChan must deliver each index once, in order")
		}
		f.stop()
		require.ErrorIs(t, f.submit("x=2").Err, ErrStopped, "a stopped server must refuse commands")
	})
}

func TestServerKeepsItsStateInStorage(t *testing.T) {
	rig.Run(t, func(t *testing.T) {
		f := newFixture(t)
		f.lead()
		f.stop()
		saved, err := f.storage.Load()
		require.NoError(t, err)
		require.Equal(t, PersistentState{CurrentTerm: 1, VotedFor: 1, Entries: []LogEntry{{Term: 1, Kind: EntryEmpty}}}, saved,
			"the storage must hold the server's term, vote and log")
	})
}

func TestServerCarriesOutTheEffectsOfSaved(t *testing.T) {
	rig.Run(t, func(t *testing.T) {
		f := newFixture(t)
		f.cm, f.out = NewConsensusModule(1, []ServerID{1}, PersistentState{})
		f.step(ElectionTimeout{})
		f.Serve()
		synctest.Wait()
		require.Equal(t, 1, int(f.Status().CommitIndex), "a single server must elect itself and commit its empty entry without waiting for another event")
	})
}

// brokenStorage can neither load nor save.
type brokenStorage struct{}

var errBroken = errors.New("the storage is broken")

func (brokenStorage) Load() (PersistentState, error) { return PersistentState{}, errBroken }
func (brokenStorage) Save(Save) error                { return errBroken }

func TestServerDoesNotStartIfLoadFails(t *testing.T) {
	_, err := NewServer(1, nil, nil, []ServerID{1}, brokenStorage{}, nil)
	require.ErrorIs(t, err, errBroken, "a server must not start without its saved term, vote and log")
}

func TestServerStopsIfSaveFails(t *testing.T) {
	rig.Run(t, func(t *testing.T) {
		f := newFixture(t)
		f.storage = brokenStorage{}
		f.Serve()
		f.deliver(RequestVoteArgs{Term: 1, CandidateID: 2})
		require.Zero(t, len(f.sent), "the server sent a vote that it could not save")
		require.Error(t, f.ctx.Err(), "a server that cannot save must stop, or calls to it would block")
		require.ErrorIs(t, f.submit("x=1").Err, ErrStopped, "a server that cannot save must refuse commands")
		require.ErrorIs(t, f.Shutdown(), errBroken, "Shutdown must report why the server stopped")
	})
}

func TestServerCompactsItsLog(t *testing.T) {
	rig.Run(t, func(t *testing.T) {
		f := newFixture(t)
		f.lead()
		f.acknowledge(1)
		compact := func() { f.Compact(1, []byte("state")) }
		rig.Wait(t, "Compact to return", compact)
		f.stop()
		saved, err := f.storage.Load()
		require.NoError(t, err)
		require.Equal(t, "state", string(saved.Snapshot.Data), "Compact must save the snapshot")
		rig.Wait(t, "Compact to return on a stopped server", compact)
	})
}

func TestServerStepsDownWithoutAQuorum(t *testing.T) {
	rig.Run(t, func(t *testing.T) {
		f := newFixture(t)
		f.lead()
		time.Sleep(f.ElectionTimeout)
		synctest.Wait()
		require.False(t, f.IsLeader(), "a leader must step down if no follower replies within an election timeout (PV-3)")
	})
}

func (f *fixture) read() (result <-chan ReadResult) {
	f.t.Helper()
	rig.Wait(f.t, "ReadIndex to return", func() { result = f.ReadIndex() })
	return result
}

func TestServerAnswersEachReadOnce(t *testing.T) {
	rig.Run(t, func(t *testing.T) {
		f := newFixture(t)
		f.lead()
		first, second := f.read(), f.read()
		f.deliver(AppendEntriesReply{Term: 1, Success: true, AskedTerm: 1, MatchIndex: 1, Round: 1})
		require.Zero(t, len(second), "the second of two overlapping reads got a result, but only the first was confirmed")
		require.Equal(t, ReadResult{ID: 1, Index: 1}, rig.Receive(t, "the result of a confirmed read", first), "a read must return the commit index")

		f.stop()
		require.Zero(t, len(first), "a read got a second result at Shutdown")
		require.Equal(t, ReadResult{ID: 2, Err: ErrStopped}, rig.Receive(t, "Shutdown to end a pending read", second), "a pending read must fail at Shutdown")
		require.ErrorIs(t, rig.Receive(t, "a stopped server to refuse a read", f.read()).Err, ErrStopped, "a stopped server must refuse reads")
	})
}

func TestServerTellsReadsTheTime(t *testing.T) {
	rig.Run(t, func(t *testing.T) {
		f := newFixture(t)
		events := make(chan Event, 64)
		f.ElectionTimeout = 10 * time.Second
		f.Trace = func(_ Status, event Event, _ Effects) { events <- event }
		f.Serve()
		time.Sleep(2 * time.Second)
		f.read()
		require.Equal(t, Read{ID: 1, Now: 2 * time.Second, LeaseEnd: 11 * time.Second}, rig.Receive(t, "the Read event", events),
			"a Read must carry the server's clock, and a lease that lasts nine tenths of the election timeout")
	})
}

func TestServerReportsWhetherAChangeHasBegun(t *testing.T) {
	rig.Run(t, func(t *testing.T) {
		f := newFixture(t)
		change := func(voters ...ServerID) (err error) {
			rig.Wait(t, "ChangeConfiguration to return", func() { err = f.ChangeConfiguration(voters...) })
			return err
		}
		f.lead()
		require.ErrorIs(t, change(1), ErrChanging, "the caller must learn that the leader has refused the change")
		f.acknowledge(1)
		require.ErrorContains(t, change(1, 4), "server 4 has no address", "the leader must refuse a voter that it cannot reach")
		require.NoError(t, change(1), "a leader that has committed an entry of its term must accept a change")
		require.Equal(t, []ServerID{1}, f.Status().Configuration.Voters, "an accepted change must reach the log")
		f.stop()
		require.ErrorIs(t, change(1), ErrStopped, "a stopped server must refuse changes")
	})
}
