// Package days simulates three days in the life of a cluster that keeps sessions for one day. It runs
// package raft and package store. Only the hidden command `raftlab days` uses it.
package days

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"strings"
	"time"

	"raftkv/api"
	"raftkv/kvservice/store"
	"raftkv/once"
)

// play is one run of the script in [Play].
type play struct {
	*cluster
	w      io.Writer
	first  map[string]store.Command // each client's only write, which the client later retries
	nonces uint64
}

// Play writes to w what each client was told, and the state of each server. It returns an error if
// an answer is not the one that docs/sessions.md promises, or if the servers differ.
func Play(w io.Writer) error {
	p := &play{cluster: newCluster(), w: w, first: map[string]store.Command{}}
	settings := store.DefaultSettings()
	p.execute(store.Command{Kind: store.KindSettings, Nonce: p.nonce(), Settings: settings})
	p.others()
	p.printf("3 servers; a session is kept for %.0f hours after its last use\n\n", (time.Duration(settings.RetentionMillis) * time.Millisecond).Hours())
	p.row("true", "log time", "", "answer", "sessions", "keys", "states of servers 1, 2 and 3")

	const h, m = time.Hour, time.Minute
	const ok, expired = api.StatusOK, api.StatusSessionExpired
	for _, step := range []struct {
		at time.Duration // in log time, see cluster.logTime
		do func()
	}{
		{0, func() { p.write("anna", "an issued id", store.NewIssuedID(strings.Repeat("A", 26))) }},
		{1 * m, func() { p.write("ruth", "an issued id", store.NewIssuedID(strings.Repeat("R", 26))) }},
		{2 * m, func() { p.write("carl", "a chosen id", "carl") }},
		{3 * m, func() { p.write("order 17", "an Idempotency-Key", store.NewKeyID("order 17")) }},
		{6 * h, p.loseLeader},
		{12 * h, p.again("anna", ok, true)},
		{15 * h, p.snapshots},
		{18 * h, p.allOff},
		{20 * h, p.clockBack},
		{23*h + 50*m, p.again("carl", ok, true)},
		{23*h + 51*m, p.again("order 17", ok, true)},
		{24*h + 2*m, p.again("ruth", expired, false)},
		{35*h + 50*m, p.again("anna", ok, true)},
		{47*h + 40*m, p.again("carl", ok, true)},
		{47*h + 52*m, p.again("order 17", ok, false)},
		{48 * h, p.loseLeader},
		{60 * h, p.again("anna", expired, false)},
		{71*h + 42*m, p.again("carl", ok, false)},
		{71*h + 50*m, p.again("order 17", ok, true)},
	} {
		p.runUntil(func() bool { return p.leader() != nil && p.logTime() >= step.at })
		if p.err != nil {
			return p.err
		}
		step.do()
	}
	p.printf("\nthe ledger: %s\n", strings.TrimSpace(p.servers[0].store.Get("ledger").Value))
	return p.err
}

func (p *play) nonce() (nonce store.Nonce) {
	p.nonces++
	binary.BigEndian.PutUint64(nonce[:], p.nonces)
	return nonce
}

// others makes other clients write every ten minutes, without a session. A new leader continues the
// cluster's clock from the last timestamp in the log, so without these writes idle hours would be lost.
func (p *play) others() {
	p.after(10*time.Minute, func() {
		p.submit(store.Command{Kind: store.KindPut, Nonce: p.nonce(), Key: "k", Value: "x"})
		p.others()
	})
}

// write sends a client's write for the first time.
func (p *play) write(who, with string, id api.ClientID) {
	if store.IsIssued(id) {
		p.execute(store.Command{Kind: store.KindOpenSession, ClientID: id, Nonce: p.nonce()})
	}
	p.first[who] = store.Command{Kind: store.KindAppend, ClientID: id, RequestID: 1, Key: "ledger", Value: who + "; "}
	p.ask(who, fmt.Sprintf("%s, %s, appends", who, with), api.StatusOK, false)
}

// again returns a function that retries a client's write, and expects this status and this value of
// Duplicate.
func (p *play) again(who string, status api.Status, duplicate bool) func() {
	return func() { p.ask(who, who+" asks again", status, duplicate) }
}

// ask sends a client's write, and compares the answer with what it must be.
func (p *play) ask(who, what string, status api.Status, duplicate bool) {
	r := p.execute(p.first[who])
	text := string(r.Status) + ", " + string(r.Outcome)
	if r.Duplicate {
		text += ", Duplicate"
	}
	if r.Status != status || r.Duplicate != duplicate {
		p.failed(fmt.Errorf("%s: %s, and not %s, Duplicate %t", what, text, status, duplicate))
	}
	p.line(what, text)
}

// off turns some servers off for a while, and then restarts them.
func (p *play) off(lasts time.Duration, servers ...*server) {
	for _, s := range servers {
		s.module = nil
	}
	p.runFor(lasts)
	for _, s := range servers {
		p.start(s)
	}
	p.runFor(time.Minute)
}

func (p *play) loseLeader() {
	s := p.leader()
	p.off(time.Minute, s)
	p.line(fmt.Sprintf("server %d, which leads, loses power for a minute", s.id), "")
}

func (p *play) snapshots() {
	for _, s := range p.servers {
		var snapshot bytes.Buffer
		p.failed(s.store.WriteSnapshot(&snapshot))
		s.snapshot = snapshot.Bytes()
	}
	p.off(time.Minute, p.servers[2])
	p.line("all take a snapshot, server 3 begins with its own", "")
}

func (p *play) allOff() {
	p.off(7*time.Hour, p.servers...)
	p.line("all servers are off for 7 hours", "")
}

func (p *play) clockBack() {
	s := p.leader()
	s.offset -= time.Hour
	p.runFor(2 * time.Hour)
	p.line(fmt.Sprintf("the clock of server %d, which leads, goes back an hour", s.id), "")
}

// line waits until all servers have applied the same entries. Then it checks that their states are
// equal, and prints a row of the table.
func (p *play) line(what, answer string) {
	p.runUntil(func() bool {
		leader := p.leader()
		for _, s := range p.servers {
			if leader == nil || s.store.AppliedIndex() != leader.store.AppliedIndex() {
				return false
			}
		}
		return true
	})
	first := p.servers[0].store
	var states []string
	for _, s := range p.servers {
		hash := s.store.Hash()
		states = append(states, fmt.Sprintf("%x", hash[:3]))
		if hash != first.Hash() {
			p.failed(fmt.Errorf("%s: server %d is in another state than server 1", what, s.id))
		}
	}
	p.row(hours(p.clock.Now()), hours(p.logTime()), what, answer,
		fmt.Sprint(first.Clients()), fmt.Sprint(first.Sessions().Usage(once.Key).Sessions), strings.Join(states, " "))
}

func (p *play) row(wall, log, what, answer, sessions, keys, states string) {
	p.printf("%7s  %8s  %-58s %-27s %8s %4s  %s\n", wall, log, what, answer, sessions, keys, states)
}

func (p *play) printf(format string, args ...any) {
	_, err := fmt.Fprintf(p.w, format, args...)
	p.failed(err)
}

func hours(t time.Duration) string {
	return fmt.Sprintf("%dh%02dm", t/time.Hour, t%time.Hour/time.Minute)
}
