package program

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"time"

	"raftkv/rafttest"
)

// This file has the program's side of the optional parts of the protocol. optional.go has the test's side.

// optional is the state that a server needs for the optional parts of the protocol.
type optional struct {
	now  time.Duration // the virtual time of the latest call of a client
	open []openCall

	// The values that were last reported to the test. An answer includes one of these fields only if
	// its value has changed.
	snapshotDue   bool
	configuration rafttest.Configuration
	data          map[string]string
	fields        []byte
}

// openCall is a client's call that has no result yet.
type openCall struct {
	number int
	answer func() (rafttest.Answer, bool)
}

func (s *server[D]) optionalEvent(e Event) Answer {
	switch e.Kind {
	case contactTimeout:
		return s.answer(s.node.(rafttest.ContactNode).ContactTimeout())
	case compact:
		return s.answer(s.node.(rafttest.CompactNode).Compact())
	case changeVoters:
		effects, err := s.node.(rafttest.MemberNode).ChangeConfiguration(e.Voters)
		a := s.answer(effects)
		if err != nil {
			a.Refusal = err.Error()
		}
		return a
	case called:
		c := e.Call
		s.now = time.Duration(c.Now) * time.Millisecond
		answer, effects := s.node.(rafttest.Service).Call(rafttest.Request{
			Op: c.Op, Key: c.Key, Value: c.Value, Compare: c.Compare, ClientID: c.Client, RequestID: c.Request,
		})
		s.open = append(s.open, openCall{c.Number, answer})
		return s.answer(effects)
	case applied:
		s.node.(rafttest.Service).Apply(e.Entry.entry())
		return s.answer(rafttest.Effects{})
	case input:
		return s.answer(s.format.Input(e.Message))
	}
	panic(fmt.Sprintf("unknown event %q", e.Kind))
}

// writeOptional adds to an answer the optional fields whose values have changed.
func (s *server[D]) writeOptional(a *Answer) {
	if node, ok := s.node.(rafttest.CompactNode); ok {
		if due := node.SnapshotDue(); due != s.snapshotDue {
			s.snapshotDue, a.SnapshotDue = due, &due
		}
	}
	if node, ok := s.node.(rafttest.MemberNode); ok {
		if now := node.Configuration(); !reflect.DeepEqual(now, s.configuration) {
			s.configuration, a.Configuration = now, (*Configuration)(&now)
		}
	}
	s.open = slices.DeleteFunc(s.open, func(call openCall) bool {
		answer, ok := call.answer()
		if ok {
			a.Results = append(a.Results, Result{call.number, answer.Result, answer.Value, answer.Found})
		}
		return ok
	})
	if node, ok := s.node.(rafttest.Service); ok {
		if now := node.Data(); !maps.Equal(now, s.data) {
			s.data = map[string]string{} // null would mean that nothing has changed
			maps.Copy(s.data, now)
			a.Data = new(s.data)
		}
	}
	if s.format.Fields != nil {
		if now := s.format.Fields(s.node); !slices.Equal(now, s.fields) {
			s.fields, a.Fields = now, now
		}
	}
	if s.format.Output != nil {
		a.Output = s.format.Output()
	}
}
