package core

import (
	"encoding/json"
	"slices"
	"time"
)

// AppendArgs carries entries, or a snapshot that ends with the entry Before.
type AppendArgs struct {
	Term, From, Before, BeforeTerm, Commit int
	Entries                                []entry
	Snapshot                               []byte
}

// AppendReply answers AppendArgs.
type AppendReply struct {
	Term, Last int
	OK         bool
}

// Submit appends a command if the server leads.
func (n *Node) Submit(command any) (index, term int, ok bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if !n.leads || n.last() >= 500 {
		return -1, n.term, false
	}
	if planted == "last-command-dropped" && n.log[len(n.log)-1].Command == command {
		return n.last(), n.term, true
	}
	if planted == "old-command-dropped" {
		if i := slices.IndexFunc(n.log, func(e entry) bool { return e.Term < n.term && e.Command == command }); i > 0 {
			return n.base + i, n.term, true
		}
	}
	n.log = append(n.log, entry{n.term, command})
	n.save()
	n.sendAll()
	n.advance()
	return n.last(), n.term, true
}

func (n *Node) sendAll() {
	for _, peer := range n.world.Peers {
		n.send(peer, false)
	}
}

func (n *Node) send(peer int, chain bool) {
	before := max(n.next[peer]-1, n.base)
	args := AppendArgs{Term: n.term, From: n.world.Me, Before: before, BeforeTerm: n.termAt(before), Commit: n.commit}
	if n.next[peer] <= n.base {
		args.Snapshot = n.snapshot
	} else {
		args.Entries = slices.Clone(n.log[before-n.base+1:])
	}
	go func() {
		var reply AppendReply
		if !n.world.Call(peer, "AppendEntries", args, &reply) {
			return
		}
		n.mu.Lock()
		defer n.mu.Unlock()
		if reply.Term > n.term && (planted == "append-reply-term-ignored" || planted == "snapshot-reply-term-ignored" && args.Snapshot != nil) {
			return
		}
		n.hear(reply.Term)
		if reply.Term > args.Term && planted == "old-refusal-counts" {
			n.term, n.leads = reply.Term, false
		}
		if planted == "old-reply-counts" || planted == "reply-known-by-next" && reply.Term == args.Term && n.next[peer] == args.Before+1 {
			args.Term = n.term
		}
		switch {
		case !n.leads || n.term != args.Term:
		case reply.OK:
			match := args.Before + len(args.Entries)
			if planted == "match-from-own-log" {
				match = n.last()
			}
			grown := match > n.match[peer]
			n.match[peer] = max(n.match[peer], match)
			n.next[peer] = n.match[peer] + 1
			n.advance()
			if planted == "always-talks" && (chain && len(args.Entries) == 0 || grown && match == 1) {
				n.send(peer, true)
			}
		case n.next[peer] == args.Before+1:
			n.next[peer] = max(1, min(args.Before, reply.Last+1))
			n.send(peer, false)
		}
	}()
}

func (n *Node) advance() {
	for index := n.last(); index > n.commit; index-- {
		copies := 1
		for _, match := range n.match {
			if match >= index {
				copies++
			}
		}
		if planted == "half-commits" && copies > 1 {
			copies++
		}
		if n.majority(copies) && (n.termAt(index) == n.term || planted == "figure8") {
			n.commitTo(index)
		}
	}
}

func (n *Node) commitTo(index int) {
	n.commit = max(n.commit, index)
	n.committed.Signal()
	if planted == "deadlock" && index > 1 {
		n.State()
	}
}

// Append answers a leader.
func (n *Node) Append(args AppendArgs) AppendReply {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.hear(args.Term)
	if args.Term < n.term && planted != "obeys-old-leader" {
		return AppendReply{Term: n.term}
	}
	if n.votes = 0; planted == "heartbeat-clears-vote" {
		n.votedFor = -1
	}
	if planted == "votes-for-its-leader" {
		n.votedFor = args.From
	}
	n.wait()
	fits := args.Before < n.base || args.Before <= n.last() && (n.termAt(args.Before) == args.BeforeTerm || planted == "no-look-before")
	if planted == "panic" && args.Before >= n.base {
		n.termAt(args.Before)
	}
	switch {
	case args.Snapshot != nil && args.Before > n.commit:
		n.install(args, fits)
	case args.Snapshot != nil && (args.Before < n.base && planted == "old-snapshot-installed" || args.Before == n.base && planted == "same-snapshot-installed"):
		n.commit, n.applied = args.Before, args.Before-1
		n.install(args, false)
	case args.Snapshot != nil:
	case !fits:
		return AppendReply{Term: n.term, Last: n.last()}
	default:
		n.merge(args)
	}
	return AppendReply{Term: n.term, OK: true}
}

func (n *Node) merge(args AppendArgs) {
	if planted == "always-truncates" && args.Before >= n.base {
		n.log = n.log[:args.Before-n.base+1]
	}
	for i, e := range args.Entries {
		if index := args.Before + 1 + i; index > n.last() || index > n.base && n.termAt(index) != e.Term {
			n.log = append(n.log[:index-n.base], e)
		}
	}
	if planted != "entries-not-saved" && len(args.Entries) > 0 {
		n.save()
	}
	n.commitTo(min(args.Commit, args.Before+len(args.Entries)))
}

func (n *Node) install(args AppendArgs, fits bool) {
	var rest []entry
	if fits || planted == "snapshot-keeps-suffix" && args.Before < n.last() {
		rest = n.log[args.Before-n.base+1:]
	}
	n.log, n.base, n.snapshot = append([]entry{{Term: args.BeforeTerm}}, rest...), args.Before, args.Snapshot
	if planted == "snapshot-wrong-term" {
		n.log[0].Term = args.Term
	}
	if planted == "snapshot-not-saved" {
		n.snapshot = nil
	}
	n.save()
	n.snapshot = args.Snapshot
	n.commitTo(args.Before)
}

// Compact replaces the entries up to index.
func (n *Node) Compact(index int, snapshot []byte) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if index > n.base {
		n.log, n.base, n.snapshot = slices.Clone(n.log[index-n.base:]), index, snapshot
		n.save()
	}
}

func (n *Node) apply() {
	for {
		n.mu.Lock()
		for n.applied >= min(n.commit, n.last()) {
			n.committed.Wait()
		}
		var snapshot []byte
		if n.applied++; n.applied <= n.base {
			n.applied, snapshot = n.base, n.snapshot
		}
		index, command := n.applied, n.log[n.applied-n.base].Command
		n.mu.Unlock()
		began := time.Now()
		if n.world.Apply(index, command, snapshot); planted == "slow-reader-given-up" && time.Since(began) > 0 {
			return
		}
	}
}

type saved struct {
	Term, Vote, Base int
	Log              []entry
}

func (n *Node) save() {
	state, _ := json.Marshal(saved{n.term, n.votedFor, n.base, n.log})
	n.world.Save(state, n.snapshot)
}

func (n *Node) load(state, snapshot []byte) {
	var s saved
	if json.Unmarshal(state, &s) != nil {
		return
	}
	n.term, n.votedFor, n.base, n.snapshot, n.log = s.Term, s.Vote, s.Base, snapshot, s.Log
	for i, e := range n.log {
		if number, ok := e.Command.(float64); ok {
			n.log[i].Command = int(number)
		}
	}
	n.commit, n.applied = n.base, n.base
}
