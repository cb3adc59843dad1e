package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/namespace"

	"raftkv/api"
	"raftkv/engines/store/engine"
	"raftkv/kvservice"
	"raftkv/kvservice/store"
	"raftkv/once"
	"raftkv/raft"
	"raftkv/raft/server"
)

// gateway is a kvservice.Engine whose log is in etcd. It appends with one transaction:
//
//	If    head is unchanged since the last batch that this gateway has read
//	Then  put(log/INDEX, batch), put(head)
//	Else  get the batches that this gateway has missed
//
// So a late or doubled transaction does nothing. There is no lease and no election. While a
// gateway reaches etcd, it tells the service that it leads.
type gateway struct {
	*engine.Base
	kv       clientv3.KV // adds the prefix
	service  *kvservice.KVService
	addr     string
	reaches  atomic.Bool
	snapshot atomic.Uint64 // index of the last one that this gateway has stored or loaded
	millis   func() int64

	// What a new gateway would read: the last snapshot, and the log since then.
	snapshotBytes, logBytes atomic.Int64

	// Only Append uses these.
	next     raft.Index // the next batch to read has this index
	revision int64      // of the last batch that was read, and so of head
	page     int64      // so many batches are read at once
	clock    clock
	refusal  string // why the last write has failed; "" after a success
}

// Each gateway calls itself server 1 in term 1.
const self, term = 1, 1

const (
	headKey = "head"

	maxPage   = 4096
	pageBytes = 16 << 20 // a page does not grow beyond about so much
)

var (
	callTimeout = 2 * time.Second
	pollEvery   = 100 * time.Millisecond // so often an idle gateway reads what others have written
)

// logKey is the key of the batch that ends with this index.
func logKey(last raft.Index) string { return fmt.Sprintf("log/%020d", last) }

type batch struct {
	ID       string // random, so that a gateway recognizes its own batch
	First    raft.Index
	Stamp    once.Time
	Commands [][]byte
}

func (b *batch) last() raft.Index { return b.First + raft.Index(len(b.Commands)) - 1 }

var started = time.Now()

// millis reads the monotonic clock.
var millis = func() int64 { return time.Since(started).Milliseconds() }

func open(c server.NodeConfig, service *kvservice.KVService, client *clientv3.Client, prefix string) *gateway {
	g := &gateway{
		kv: namespace.NewKV(client.KV, prefix), service: service, addr: strings.Join(client.Endpoints(), ";"),
		millis: millis, next: 1, page: 16,
	}
	g.Base = engine.New(c, g)
	g.clock.Start(0, millis())
	go g.Run()
	g.AskReadIndex(func(raft.Answer) {})
	go g.every(pollEvery, func() { g.AskReadIndex(func(raft.Answer) {}) })
	go g.every(upkeepEvery, (&upkeep{gateway: g, client: client}).run)
	return g
}

// every calls f again and again, until the gateway stops.
func (g *gateway) every(d time.Duration, f func()) {
	for tick := time.Tick(d); ; {
		select {
		case <-tick:
			f()
		case <-g.Life.Done():
			return
		}
	}
}

// Append returns no error of package raft, so each failed write has the outcome "unknown". etcd
// can carry out a write and still answer with an error, even with "no space".
func (g *gateway) Append(ctx context.Context, commands [][]byte) (err error) {
	mine := &batch{ID: rand.Text(), Commands: commands}
	for done := false; !done && err == nil; {
		done, err = g.try(ctx, mine)
	}
	if len(commands) > 0 && ctx.Err() == nil {
		g.noteWrite(err)
	}
	if err == nil && !g.reaches.Load() {
		// All entries have the same term. If the service led while it replayed the log, it would take the
		// first empty entry for its own, and write a new store's settings, which would change the format.
		_, err = g.service.StateAfter(g.Delivered())
	}
	if err == nil {
		g.reaches.Store(true)
	} else if len(commands) == 0 && g.reaches.Swap(false) && ctx.Err() == nil {
		g.Config.Logger.Warn("cannot read from etcd", "err", err)
	}
	return err
}

// noteWrite logs why writes fail, once for each reason. No client sees the error of the gateway's own
// first write, which a role without the right to write gets.
func (g *gateway) noteWrite(err error) {
	refusal := ""
	if err != nil {
		refusal = err.Error()
	}
	if refusal != "" && refusal != g.refusal {
		g.Config.Logger.Warn("cannot write to etcd", "err", err)
	}
	g.refusal = refusal
}

// try runs the transaction once. If other gateways were faster, done is false.
func (g *gateway) try(ctx context.Context, mine *batch) (done bool, err error) {
	var puts []clientv3.Op
	var encoded []byte
	writes := len(mine.Commands) > 0
	if writes {
		g.stamp(mine)
		encoded = engine.Encode(nil, mine)
		puts = []clientv3.Op{clientv3.OpPut(logKey(mine.last()), string(encoded)), clientv3.OpPut(headKey, "")}
	}
	call, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	began := time.Now()
	r, err := g.kv.Txn(call).If(clientv3.Compare(clientv3.ModRevision(headKey), "=", g.revision)).Then(puts...).
		Else(clientv3.OpGet(logKey(g.next), clientv3.WithRange("log0"), clientv3.WithLimit(g.page))).Commit()
	if err != nil {
		g.page = 1 // the answer was perhaps too large for the timeout
		return false, fmt.Errorf("etcd: %w", err)
	}
	g.clock.answered(time.Since(began), g.millis())
	if r.Succeeded {
		if writes {
			g.read(mine, r.Header.Revision, len(encoded))
		}
		return true, nil
	}
	missed := r.Responses[0].GetResponseRange()
	if len(missed.Kvs) == 0 {
		return false, g.damaged()
	}
	g.page = min(2*g.page, maxPage)
	for _, kv := range missed.Kvs {
		g.page = min(g.page, 1+pageBytes/int64(1+len(kv.Value)))
		var b batch
		if engine.Decode(kv.Value, &b) != nil {
			return false, g.damaged()
		}
		if b.First > g.next {
			if err = g.loadSnapshot(ctx); err == nil && writes {
				// A copy of the transaction can be in the snapshot, so it must not be sent again.
				err = fmt.Errorf("this gateway was behind the log in etcd")
			}
			return false, err
		}
		g.read(&b, kv.ModRevision, len(kv.Value))
		done = done || b.ID == mine.ID // the etcd client has sent the transaction twice
	}
	return done || !writes && !missed.More, nil
}

// stamp gives a batch its place and its log time. The service's own stamp is of no use, because
// the service assumes that no other server writes.
func (g *gateway) stamp(b *batch) {
	b.First, b.Stamp = g.Delivered()+1, g.clock.Stamp(g.millis())
	for i, encoded := range b.Commands {
		if c, err := store.Decode(encoded); err == nil { // an empty command has no stamp
			c.Stamp = b.Stamp
			b.Commands[i] = c.Encode()
			b.Commands[i][0] = encoded[0] // the version, which the store has chosen
		}
	}
}

// read delivers a batch. A snapshot can already have some of its commands.
func (g *gateway) read(b *batch, revision int64, bytes int) {
	g.logBytes.Add(int64(bytes))
	g.Deliver(term, b.Commands[g.Delivered()+1-b.First:])
	g.next, g.revision = b.last()+1, revision
	g.clock.follow(b.Stamp, g.millis())
}

// damaged stops the gateway.
func (g *gateway) damaged() error {
	err := fmt.Errorf("the log in etcd does not continue at index %d; were its keys changed, or restored from a backup?", g.next)
	g.Fail(err)
	return err
}

// Propose refuses a command that exceeds etcd's usual limit of 1.5 MiB for a request.
func (g *gateway) Propose(command []byte, failed func(raft.Submitted)) error {
	if len(command) > engine.MaxBatchBytes {
		return &api.RequestError{Status: api.StatusTooLarge, Text: fmt.Sprintf(
			"the request has %d bytes; the limit on etcd is %d; nothing was done", len(command), engine.MaxBatchBytes)}
	}
	return g.Base.Propose(command, failed)
}

func (g *gateway) Role() raft.Status {
	if g.reaches.Load() {
		return raft.Status{State: raft.Leader, Term: term, LeaderID: self}
	}
	return raft.Status{State: raft.Follower, Term: term}
}

func (g *gateway) TransferLeadership(context.Context, raft.ServerID) error {
	return &api.RequestError{Status: api.StatusBadRequest, Text: "gateways have no leader; use etcdctl move-leader"}
}

// A gateway knows no other gateway. It names no members, so clients keep the addresses that they
// were given.

func (g *gateway) Configuration() (raft.Configuration, raft.Index) { return raft.Configuration{}, 0 }
func (g *gateway) Addr() string                                    { return g.addr }
func (g *gateway) PeerHTTP(raft.ServerID) string                   { return "" }
func (g *gateway) Connected(raft.ServerID) bool                    { return false }
func (g *gateway) Cut(raft.ServerID)                               {}
func (g *gateway) Heal(raft.ServerID)                              {}
func (g *gateway) Close() error                                    { return nil }

func (g *gateway) Call(context.Context, raft.ServerID, []byte) ([]byte, error) {
	return nil, server.ErrNotSent
}
