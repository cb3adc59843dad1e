package core

import "slices"

// batchSize is the most entries in a request, with the habits "batches" and "parts".
const batchSize = 64

func (n *Node) sendAll() {
	for _, peer := range n.world.Peers {
		n.send(peer, false)
	}
}

func (n *Node) heartbeat() {
	for _, peer := range n.world.Peers {
		if hasHabit("bare-heartbeats") && n.next[peer] > n.base {
			go n.call(peer, n.request(n.next[peer]-1), false)
		} else {
			n.send(peer, false)
		}
	}
}

// request returns a request without entries.
func (n *Node) request(before int) AppendArgs {
	return AppendArgs{Term: n.term, From: n.world.Me, Before: before, BeforeTerm: n.termAt(before), Commit: n.commit}
}

func (n *Node) send(peer int, chain bool) {
	args := n.request(max(n.next[peer]-1, n.base))
	if n.next[peer] <= n.base {
		args.Snapshot = n.snapshot
	} else {
		args.Entries = n.batch(args.Before + 1)
	}
	if hasHabit("pipeline") {
		n.next[peer] = args.Before + len(args.Entries) + 1
	}
	for hasHabit("parts") && len(args.Entries) > batchSize {
		part := args
		part.Entries, args.Entries = args.Entries[:batchSize], args.Entries[batchSize:]
		go n.call(peer, part, chain)
		if planted != "parts-share-index" {
			args.Before += batchSize
		}
		if planted != "parts-share-index" && planted != "parts-share-term" {
			args.BeforeTerm = n.termAt(args.Before)
		}
		if planted == "parts-drop-an-entry" {
			args.Entries = args.Entries[1:]
		}
	}
	go n.call(peer, args, chain)
}

// batch returns the entries to send, starting at the index first.
func (n *Node) batch(first int) []entry {
	entries := n.log[first-n.base:]
	switch {
	case planted == "sent-entries-shared", planted == "placeholder-overwrites-sent-entry":
		return entries
	case hasHabit("one-by-one"):
		entries = entries[:min(len(entries), 1)]
	case !hasHabit("batches") || len(entries) <= batchSize:
	case planted == "batch-from-the-end":
		entries = entries[len(entries)-batchSize:]
	case planted == "batch-ignores-snapshot":
		entries = n.log[first : first+batchSize]
	default:
		entries = entries[:batchSize]
	}
	return slices.Clone(entries)
}

// call sends a request, and handles its reply.
func (n *Node) call(peer int, args AppendArgs, chain bool) {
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
		n.confirmed(peer, args, reply, chain)
	case hasHabit("pipeline") && args.Before > n.match[peer]:
		if reply.Last < args.Before && reply.Last > n.base && n.termAt(reply.Last) == n.term && planted == "short-log-counts" {
			n.match[peer] = max(n.match[peer], reply.Last)
			n.advance()
		}
		n.next[peer] = max(n.match[peer]+1, min(args.Before, reply.Last+1))
		n.send(peer, false)
	case hasHabit("starts-over") && n.next[peer] == args.Before+1:
		n.next[peer] = n.match[peer] + 1
		n.send(peer, false)
	case n.next[peer] == args.Before+1:
		n.next[peer] = max(1, min(args.Before, reply.Last+1))
		n.send(peer, false)
	}
}

// confirmed handles the reply to a request that a follower has accepted.
func (n *Node) confirmed(peer int, args AppendArgs, reply AppendReply, chain bool) {
	match := args.Before + len(args.Entries)
	switch planted {
	case "confirms-its-log", "snapshot-confirms-log", "covered-request-confirms-log":
		match = min(reply.Last, n.last())
	case "match-from-own-log":
		match = n.last()
	case "match-by-adding":
		match = min(n.last(), max(args.Before, n.next[peer]-1)+len(args.Entries))
	}
	grown := match > n.match[peer]
	n.match[peer] = max(n.match[peer], match)
	if !hasHabit("pipeline") || n.next[peer] <= n.match[peer] {
		n.next[peer] = n.match[peer] + 1
	}
	n.advance()
	switch {
	case planted == "always-talks" && (chain && len(args.Entries) == 0 || grown && match == 1):
		n.send(peer, true)
	case n.next[peer] > n.last():
	case grown && (hasHabit("batches") || hasHabit("one-by-one")), len(args.Entries) == 0 && hasHabit("bare-heartbeats"):
		n.send(peer, false)
	}
}
