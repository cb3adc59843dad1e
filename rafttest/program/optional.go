package program

import (
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"time"

	"raftkv/rafttest"
)

// This file has the test's side of the optional parts of the protocol: log compaction, the contact
// timer, changes of the voters, and a key/value service.

// readOptional copies the optional fields of an answer into the node.
func (n *Node) readOptional(a Answer) {
	if a.SnapshotDue != nil {
		n.snapshotDue = *a.SnapshotDue
	}
	if c := a.Configuration; c != nil {
		if slices.ContainsFunc(slices.Concat(c.Voters, c.OldVoters), func(id int) bool { return id < 1 || id > n.servers }) {
			n.process.fail("has the voters %v and the old voters %v; the servers are 1 to %d", c.Voters, c.OldVoters, n.servers)
		}
		n.configuration = rafttest.Configuration(*c)
	}
	n.refusal = a.Refusal
	for _, r := range a.Results {
		n.results[r.Number] = rafttest.Answer{Result: r.Result, Value: r.Value, Found: r.Found}
	}
	if a.Data != nil {
		n.data = *a.Data
	}
	if a.Fields != nil {
		n.fields = a.Fields
	}
	n.output = append(n.output, a.Output...)
}

func (n *Node) SnapshotDue() bool                { return n.snapshotDue }
func (n *Node) Compact() rafttest.Effects        { return n.do(Event{Kind: compact}) }
func (n *Node) ContactTimeout() rafttest.Effects { return n.do(Event{Kind: contactTimeout}) }

// Configuration returns the latest configuration that the program has reported. Until it reports one,
// all servers are voters.
func (n *Node) Configuration() rafttest.Configuration { return n.configuration }

func (n *Node) ChangeConfiguration(voters []int) (rafttest.Effects, error) {
	effects := n.do(Event{Kind: changeVoters, Voters: voters})
	if n.refusal != "" {
		return effects, errors.New(shorten(n.refusal))
	}
	return effects, nil
}

func (n *Node) UseClock(now func() time.Duration) { n.now = now }

func (n *Node) Call(r rafttest.Request) (func() (rafttest.Answer, bool), rafttest.Effects) {
	n.calls++
	call := Call{Number: n.calls, Op: r.Op, Key: r.Key, Value: r.Value, Compare: r.Compare, Client: r.ClientID, Request: r.RequestID}
	if n.now != nil {
		call.Now = n.now().Milliseconds()
	}
	return func() (rafttest.Answer, bool) {
		answer, ok := n.results[call.Number]
		return answer, ok
	}, n.do(Event{Kind: called, Call: &call})
}

func (n *Node) Apply(e rafttest.Entry) {
	entry := entryOf(e)
	n.do(Event{Kind: applied, Entry: &entry})
}

func (n *Node) Data() map[string]string { return maps.Clone(n.data) }

// Input sends the program a custom event, whose meaning only the program and the test know.
func (n *Node) Input(event json.RawMessage) rafttest.Effects {
	return n.do(Event{Kind: input, Message: event})
}

// Output returns what the program has put into Answer.Output since the last call.
func (n *Node) Output() []json.RawMessage {
	output := n.output
	n.output = nil
	return output
}

// Fields returns the latest Answer.Fields, in which a program describes its state for a debugger.
func (n *Node) Fields() json.RawMessage { return n.fields }

// Disk returns what the server has saved, also after a crash. It is nil before the first save.
func (n *Node) Disk() json.RawMessage { return n.disk.Saved }
