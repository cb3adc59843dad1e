package raft_test

import (
	"errors"
	"hash/crc32"
	"math"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/raft"
	"raftkv/raft/storage"
)

// FuzzHostileMember gives a server any messages from the other members, in any state
// that it can be in. No message may stop it, by a panic or by an error of its disk.
// And one message may not cause more work than the limits allow.
func FuzzHostileMember(f *testing.F) {
	for seed := range uint64(400) {
		random := rand.New(rand.NewPCG(seed, 0))
		choices := make([]byte, 1024)
		for i := range choices {
			choices[i] = byte(random.Uint32())
		}
		f.Add(choices)
	}
	f.Fuzz(func(t *testing.T, choices []byte) {
		v := &victim{t: t, choices: choices}
		v.start()
		for len(v.choices) > 0 {
			v.step(v.event())
		}
	})
}

const (
	maxInflight = 4
	others      = 5 // servers 2 to 6 send messages; 2 and 3 vote at the start
)

// victim is server 1 with a disk in memory. The fuzzer's bytes choose what happens.
type victim struct {
	t       *testing.T
	choices []byte
	cm      *raft.ConsensusModule
	disk    storage.MapStorage
	timers  raft.Timers
	applied raft.CommitEntry
	waiting []raft.CommitEntry
	sent    raft.Message // the last one
}

func (v *victim) start() {
	saved, err := v.disk.Load()
	require.NoError(v.t, err)
	v.timers, v.applied, v.waiting = raft.Timers{}, raft.CommitEntry{}, nil
	var effects raft.Effects
	v.cm, effects, err = raft.NewConsensusModule(raft.Config{
		ID: 1, Configuration: raft.NewConfiguration(1, 2, 3),
		MaxInflight: maxInflight, MaxBatchBytes: 60, TrailingBytes: 50, MaxBacklogBytes: 1000,
	}, saved)
	require.NoError(v.t, err)
	v.carryOut(effects)
}

func (v *victim) step(event raft.Event) {
	if event != nil {
		v.carryOut(v.cm.Step(event))
	}
}

func (v *victim) carryOut(effects raft.Effects) {
	for {
		c := v.cm.Configuration()
		require.LessOrEqual(v.t, len(effects.Send)+len(effects.SendAfter), 4*(len(c.Members())+others)*(maxInflight+2))
		require.LessOrEqual(v.t, len(effects.Commit), raft.MaxUnapplied+1)
		v.cm.CheckBacklog(v.t)
		next, err := effects.CarryOut(v)
		require.NoError(v.t, err)
		if len(next) == 0 {
			return
		}
		effects = raft.Effects{}
		for _, event := range next {
			effects.Merge(v.cm.Step(event))
		}
	}
}

// The methods of raft.Host, as in raft/server.

func (v *victim) Status() raft.Status                    { return v.cm.Status() }
func (v *victim) Answer([]raft.Submitted, []raft.Answer) {}
func (v *victim) Save(s raft.Save) error                 { return v.disk.Save(s) }
func (v *victim) Commit(entries []raft.CommitEntry)      { v.waiting = append(v.waiting, entries...) }
func (v *victim) Compact(index raft.Index) error         { return v.disk.Compact(index) }

func (v *victim) Send(messages []raft.Message) {
	for _, m := range messages {
		v.sent = m
		if args, ok := m.Body.(raft.InstallSnapshotArgs); ok && args.Length > 0 {
			require.LessOrEqual(v.t, args.Length, uint64(60))
			_ = v.disk.ReadSnapshot(args.Snapshot, args.Offset, make([]byte, args.Length))
		}
	}
}

func (v *victim) Receive(c raft.Chunk) (raft.Event, error) {
	err := v.disk.Receive(c)
	switch {
	case errors.Is(err, storage.ErrDamagedSnapshot):
		return raft.SnapshotDamaged{Snapshot: c.Snapshot}, nil
	case err == nil && c.Last():
		return raft.SnapshotStored{Snapshot: c.Snapshot}, nil
	}
	return nil, err
}

func (v *victim) SetTimers(changes raft.Timers) {
	for kind, change := range changes {
		if change.Action != raft.LeaveTimer {
			v.timers[kind] = change
		}
	}
}

// choose returns a number below n.
func (v *victim) choose(n int) int {
	if len(v.choices) == 0 {
		return 0
	}
	b := v.choices[0]
	v.choices = v.choices[1:]
	return int(b) % n
}

func (v *victim) event() raft.Event {
	switch v.choose(16) {
	case 0, 1:
		kind := raft.TimerKind(v.choose(len(v.timers)))
		if v.timers[kind].Action == raft.RestartTimer {
			return raft.Timeout(kind, v.timers[kind].Number)
		}
	case 2:
		return raft.Submit{Commands: [][]byte{make([]byte, v.choose(80))}}
	case 3:
		if len(v.waiting) > 0 {
			v.applied = v.waiting[v.choose(len(v.waiting))]
			for v.waiting[0].Index <= v.applied.Index {
				if v.waiting = v.waiting[1:]; len(v.waiting) == 0 {
					break
				}
			}
			return raft.Applied{Index: v.applied.Index}
		}
	case 4:
		return v.takeSnapshot()
	case 5:
		if v.choose(4) == 0 {
			v.start()
		}
	case 6:
		next := raft.NewConfiguration(raft.ServerID(1+v.choose(2)), 2, v.server())
		return raft.ChangeConfiguration{Expected: v.cm.Status().ConfigurationIndex, Next: next}
	case 7:
		return raft.TransferLeadership{To: raft.ServerID(v.choose(4))}
	case 8:
		return raft.Read{Requests: []raft.RequestID{1}}
	case 9, 10:
		return v.honest()
	default:
		from := v.server()
		return raft.Message{From: from, To: 1, Body: v.body(from)}
	}
	return nil
}

// honest is a good answer to the server's last message. Without it the server would
// hardly ever lead.
func (v *victim) honest() raft.Event {
	m := raft.Message{From: v.sent.To, To: 1}
	switch ask := v.sent.Body.(type) {
	case raft.PreVoteArgs:
		m.Body = raft.PreVoteReply{Term: ask.Term, VoteGranted: true, AskedTerm: ask.Term, Round: ask.Round}
	case raft.RequestVoteArgs:
		m.Body = raft.RequestVoteReply{Term: ask.Term, VoteGranted: true, AskedTerm: ask.Term}
	case raft.AppendEntriesArgs:
		match := ask.PrevLogIndex + raft.Index(len(ask.Entries))
		m.Body = raft.AppendEntriesReply{Term: ask.Term, Success: true, AskedTerm: ask.Term, PrevLogIndex: ask.PrevLogIndex, MatchIndex: match, Round: ask.Round}
	case raft.InstallSnapshotArgs:
		m.Body = raft.InstallSnapshotReply{Term: ask.Term, AskedTerm: ask.Term, SnapshotIndex: ask.Snapshot.Index, NextOffset: ask.Offset + ask.Length, Round: ask.Round}
	default:
		return nil
	}
	return m
}

func (v *victim) takeSnapshot() raft.Event {
	w, err := v.disk.CreateSnapshot(raft.Snapshot{Index: v.applied.Index, Term: v.applied.Term, Configuration: raft.NewConfiguration(1, 2, 3)})
	if err != nil {
		return nil
	}
	defer w.Abort()
	_, err = w.Write(make([]byte, 100))
	require.NoError(v.t, err)
	stored, err := w.Commit()
	require.NoError(v.t, err)
	return raft.SnapshotStored{Snapshot: stored}
}

// number returns one that is near one of these, or an extreme one.
func (v *victim) number(near ...uint64) uint64 {
	extremes := []uint64{0, 1, 1 << 32, 1 << 62, math.MaxUint64}
	if i := v.choose(100); i < len(extremes) {
		return extremes[i] - uint64(v.choose(2))
	}
	n := near[v.choose(len(near))]
	switch v.choose(8) {
	case 0:
		return n + 1
	case 1:
		return n - min(1, n)
	}
	return n
}

func (v *victim) term() raft.Term {
	now := v.cm.Status()
	return raft.Term(v.number(uint64(now.Term), uint64(now.Term), uint64(now.LastTerm)))
}

func (v *victim) index() raft.Index {
	now := v.cm.Status()
	return raft.Index(v.number(uint64(now.CommitIndex), uint64(now.LastIndex), uint64(now.FirstIndex), uint64(now.SnapshotIndex)))
}

func (v *victim) round() raft.Round     { return raft.Round(v.number(uint64(v.cm.Status().Round))) }
func (v *victim) bool() bool            { return v.choose(3) > 0 }
func (v *victim) server() raft.ServerID { return raft.ServerID(2 + v.choose(others)) }

func (v *victim) configuration() raft.Configuration {
	c := raft.NewConfiguration(1, 2, 3)
	if v.choose(3) == 0 {
		c = raft.Configuration{Voters: []raft.ServerID{v.server()}, OldVoters: []raft.ServerID{v.server(), v.server()}}
	}
	return c
}

func (v *victim) body(from raft.ServerID) raft.Body {
	if v.choose(16) == 0 {
		from = v.server()
	}
	switch v.choose(12) {
	case 0:
		return raft.RequestVoteArgs{Term: v.term(), CandidateID: from, LastLogIndex: v.index(), LastLogTerm: v.term(), Transfer: v.bool()}
	case 1, 2:
		return raft.RequestVoteReply{Term: v.term(), VoteGranted: v.bool(), AskedTerm: v.term()}
	case 3:
		return raft.PreVoteArgs{Term: v.term(), CandidateID: from, Round: v.number(1), LastLogIndex: v.index(), LastLogTerm: v.term()}
	case 4:
		return raft.PreVoteReply{Term: v.term(), VoteGranted: v.bool(), AskedTerm: v.term(), Round: v.number(1)}
	case 5, 6:
		return raft.AppendEntriesReply{Term: v.term(), Success: v.bool(), AskedTerm: v.term(), PrevLogIndex: v.index(),
			MatchIndex: v.index(), ConflictIndex: v.index(), ConflictTerm: v.term(), Round: v.round()}
	case 7:
		return raft.InstallSnapshotReply{Term: v.term(), AskedTerm: v.term(), SnapshotIndex: v.index(), NextOffset: v.number(0, 60, 100), MatchIndex: v.index(), Round: v.round()}
	case 8:
		return raft.TimeoutNowArgs{Term: v.term(), LeaderID: from, Round: v.round()}
	case 9:
		args := raft.InstallSnapshotArgs{Term: v.term(), LeaderID: from, Offset: v.number(0), Length: v.number(9), Round: v.round(), Snapshot: raft.Snapshot{
			Index: v.index(), Term: v.term(), Configuration: v.configuration(), ConfigurationIndex: v.index(), Size: v.number(9), Checksum: uint32(v.choose(2)) * zeros,
		}}
		if v.bool() { // a whole one
			args.Offset, args.Length, args.Snapshot.Size, args.Data = 0, 9, 9, make([]byte, 9)
		}
		return args
	}
	args := raft.AppendEntriesArgs{Term: v.term(), LeaderID: from, PrevLogIndex: v.index(), PrevLogTerm: v.term(), LeaderCommit: v.index(), Round: v.round()}
	if e, ok := v.cm.Entry(args.PrevLogIndex); ok && v.bool() {
		args.PrevLogTerm = e.Term
	}
	for range v.choose(4) {
		e := raft.LogEntry{Term: v.term(), Kind: raft.EntryKind(v.choose(3))}
		if v.bool() {
			e.Term = args.Term
		}
		if e.Kind == raft.EntryConfiguration {
			e.Command = v.configuration().AppendTo(nil)
		}
		args.Entries = append(args.Entries, e)
	}
	return args
}

// zeros is the checksum of nine zeros.
var zeros = crc32.Checksum(make([]byte, 9), crc32.MakeTable(crc32.Castagnoli))
