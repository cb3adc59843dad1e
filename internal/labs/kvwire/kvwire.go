// Package kvwire is what raftlab and a student's key/value service say to each other. The
// service has no log of its own: raftlab says where it puts each command.
//
// There are four types here: raftlab sends a [Request] and gets a [Response], with an [Answer]
// for each finished call. The service submits its commands to a [Log].
package kvwire

import (
	"encoding/json"
	"errors"
	"reflect"

	"raftkv/internal/labs/fields"
	"raftkv/internal/labs/raftwire"
	"raftkv/internal/labs/turns"
	"raftkv/internal/parttest"
	raft "raftkv/part3-persistence"
	"raftkv/rafttest/program"
)

// Alone is the argument that makes the program of part 6, 7 or 8 run only its service, with [Serve].
const Alone = "service-alone"

// Request is an event for a key/value service. Either a client calls, or an entry is
// committed.
type Request struct {
	Server raft.ServerID // the ID of the service's server

	Call    int              `json:",omitempty"` // a number for the answer
	Command json.RawMessage  `json:",omitempty"`
	Place   raft.CommitEntry // where Submit puts the command; with index 0, Submit refuses it
	Early   bool             `json:",omitempty"` // the entry is committed before Submit returns
	Unheard bool             `json:",omitempty"` // the client never asks for the answer

	ReadIndex raft.Index `json:",omitempty"` // of a get, from lab 7 on

	Commit *raft.CommitEntry `json:",omitempty"`
}

// EntrySnapshot is the kind of a Request.Commit that has a snapshot, from lab 6 on.
const EntrySnapshot = raft.EntryEmpty + 1

// Response is what a service did after a Request.
type Response struct {
	Submitted []byte            `json:",omitempty"` // the command, for the log
	Snapshot  *raft.CommitEntry `json:",omitempty"` // the service has called Compact with this index and data
	Answers   []Answer          `json:",omitempty"`
	Data      map[string]string
	Requests  map[int64]int64 `json:",omitempty"` // the latest request of each client
	Fields    json.RawMessage `json:",omitempty"` // see [fields.Report]

	Subscriptions int `json:",omitempty"` // the size of commitSubs
}

// Answer is the answer to a call.
type Answer struct {
	Call   int
	Status string
	Result json.RawMessage
}

// service is kvservice.Virtual of part 4 or 5.
type service[C, S, R any] interface {
	Start(C) func() (S, R, bool)
	Apply(raft.CommitEntry)
	Data() map[string]string
}

// Serve runs the service that start returns. The service submits its commands to log. It starts with the first request,
// which tells it its ID.
func Serve[C any, S ~string, R any, V service[C, S, R]](start func(id raft.ServerID, log *Log) V) {
	var log *Log
	var kvs V
	open := map[int]func() (S, R, bool){}
	program.Loop(func(line []byte) any {
		var r Request
		must(json.Unmarshal(line, &r))
		if log == nil {
			log = &Log{}
			raftwire.FollowLog(log.Source())
			kvs = start(r.Server, log)
			log.apply = kvs.Apply
		}
		log.request, log.submitted, log.snapshot, log.applied = r, nil, nil, func() {}
		if r.Commit != nil {
			kvs.Apply(*r.Commit)
		}
		if r.Call != 0 {
			var cmd C
			must(json.Unmarshal(r.Command, &cmd))
			if answer := kvs.Start(cmd); !r.Unheard {
				open[r.Call] = answer
			}
			log.applied()
		}
		log.checkKept()
		response := Response{Submitted: log.submitted, Snapshot: log.snapshot, Data: kvs.Data(), Subscriptions: subscriptions(reflect.ValueOf(kvs))}
		for call, answer := range open {
			if status, result, ok := answer(); ok {
				data, err := json.Marshal(result)
				must(err)
				response.Answers = append(response.Answers, Answer{call, string(status), data})
				delete(open, call)
			}
		}
		if kvs, ok := any(kvs).(interface{ LastRequestIDs() map[int64]int64 }); ok {
			response.Requests = kvs.LastRequestIDs()
		}
		response.Fields = fields.Report(kvs)
		return response
	})
}

// subscriptions returns the size of commitSubs in a kvservice.Virtual, or 0 if the student has replaced that map.
func subscriptions(virtual reflect.Value) int {
	if subs := virtual.FieldByName("kvs").Elem().FieldByName("commitSubs"); subs.Kind() == reflect.Map {
		return subs.Len()
	}
	return 0
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}

// Log is the raft.Server of the service. The request says where it puts a command.
type Log struct {
	parttest.ServiceLog
	request   Request
	submitted []byte
	snapshot  *raft.CommitEntry
	kept      []keptBytes
	apply     func(raft.CommitEntry)
	applied   func() // waits for an early commit
}

// keptBytes is a command or a snapshot that Raft would still hold, and a copy of it.
type keptBytes struct {
	data []byte
	was  string
}

func (l *Log) keep(data []byte) { l.kept = append(l.kept, keptBytes{data, string(data)}) }

func (l *Log) checkKept() {
	for _, k := range l.kept {
		if string(k.data) != k.was {
			panic(parttest.NewHarm("State machine safety: bytes passed to Submit or Compact must not change afterwards",
				"has overwritten such bytes, which the log, the disk and messages still share", "it allocates new bytes for each command and snapshot"))
		}
	}
}

// TakeSnapshot is raft.Server.Compact.
func (l *Log) TakeSnapshot(index raft.Index, data []byte) {
	l.keep(data)
	l.snapshot = &raft.CommitEntry{Index: index, Kind: EntrySnapshot, Command: data}
}

// NextReadIndex returns the read index of the present get.
func (l *Log) NextReadIndex() raft.Index { return l.request.ReadIndex }

// Submit is raft.Server.Submit.
func (l *Log) Submit(command []byte) (raft.Index, raft.Term, error) {
	e := l.request.Place
	if e.Index == 0 {
		return 0, 0, errors.New("not the leader")
	}
	l.submitted, e.Command = command, command
	l.keep(command)
	if l.request.Early {
		// If the service holds its lock, apply waits. Otherwise it ends now.
		done := turns.Meanwhile(func() { l.apply(e) })
		l.applied = func() { <-done }
	}
	return e.Index, e.Term, nil
}
