package program

import (
	"bufio"
	"encoding/json"
	"io"
	"os"
	"reflect"
	"time"

	"raftkv/rafttest"
)

// Serve runs one server, whose algorithm is a [rafttest.Node]. It returns at the end of
// the input.
func Serve[ID ~uint64, D any, N rafttest.Node](start rafttest.Start[ID, D, N], f Format[D]) {
	s := server[D]{format: f}
	Loop(func(line []byte) any {
		var e Event
		must(json.Unmarshal(line, &e))
		switch e.Kind {
		case Started:
			if e.Disk != nil {
				f.Load(&s.disk, e.Disk)
			}
			s.id = int(e.ID)
			node, effects := start(ID(e.ID), rafttest.Map(e.Peers, func(id uint64) ID { return ID(id) }), &s.disk)
			s.node = node
			if node, ok := s.node.(rafttest.ClockNode); ok {
				node.UseClock(func() time.Duration { return s.now })
			}
			return s.answer(effects)
		case ElectionTimeout:
			return s.answer(s.node.ElectionTimeout())
		case HeartbeatTimeout:
			return s.answer(s.node.HeartbeatTimeout())
		case Received:
			return s.answer(s.node.Receive(f.Decode(e.From, s.id, e.Message)))
		case Submitted:
			return s.answer(s.node.(rafttest.LogNode).Submit([]byte(e.Command)))
		case Saved:
			next := s.next[0]
			s.next = s.next[1:]
			return next
		}
		return s.optionalEvent(e)
	})
}

// Loop answers each line of the standard input with a line of JSON. What the answering
// code prints goes to the standard error. If a step never ends, the failure names its line.
func Loop(answer func(line []byte) any) {
	in, out := bufio.NewReader(os.Stdin), os.Stdout
	os.Stdout = os.Stderr
	w := startWatchdog(out)
	defer close(w.wake)
	for {
		line, err := in.ReadBytes('\n')
		if err == io.EOF {
			return
		}
		must(err)
		w.beginStep()
		data, err := json.Marshal(answer(line))
		w.endStep()
		must(err)
		_, err = out.Write(append(data, '\n'))
		must(err)
	}
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}

// server is the server that Serve runs.
type server[D any] struct {
	format Format[D]
	id     int
	node   rafttest.Node
	disk   D
	next   []Answer // to the next events Saved

	status Status // the latest that was sent
	log    []rafttest.Entry
	optional
}

func (s *server[D]) answer(e rafttest.Effects) Answer {
	a := Answer{
		SendFirst:      rafttest.Map(e.Send, s.message),
		Send:           rafttest.Map(e.SendAfter, s.message),
		ElectionTimer:  nameOf(e.ElectionTimer),
		HeartbeatTimer: nameOf(e.HeartbeatTimer),
		ContactTimer:   nameOf(e.ContactTimer),
		Index:          e.Index,
		Term:           e.Term,
		Apply:          rafttest.Map(e.Commit, entryOf),
	}
	now := s.node.Status()
	if status := (Status{now.State, now.Term, now.VotedFor, now.LeaderID, now.CommitIndex}); status != s.status {
		s.status, a.Status = status, &status
	}
	if node, ok := s.node.(rafttest.LogNode); ok {
		if log := node.Log(); !reflect.DeepEqual(log, s.log) {
			entries := rafttest.Map(log, entryOf)
			s.log, a.Log = log, &entries
		}
	}
	if node, ok := s.node.(rafttest.SnapshotNode); ok {
		index, term := node.Snapshot()
		a.Snapshot = &Entry{Index: index, Term: term}
	}
	s.writeOptional(&a)
	// The state above is the one before the disk has written. The program cannot wait for
	// the event Saved in the middle of its answer, so it goes on and keeps the next answer.
	if e.Save != nil {
		next := s.answer(e.Save())
		s.next = append([]Answer{next}, s.next...)
		data, err := json.Marshal(s.format.Save(&s.disk))
		must(err)
		a.Save = data
	}
	return a
}

func (s *server[D]) message(m rafttest.Message) Message {
	data, err := json.Marshal(s.format.Encode(m.Body))
	must(err)
	return Message{m.To, data}
}

func nameOf(action rafttest.TimerAction) string {
	for name, a := range actions {
		if a == action {
			return name
		}
	}
	return ""
}
