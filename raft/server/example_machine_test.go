package server_test

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/gob"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"raftkv/once"
	"raftkv/raft"
	"raftkv/raft/server"
)

// deposit is a command. The client makes the request, and the leader adds the time.
type deposit struct {
	Time    once.Time
	Request once.Request
	Amount  int64
}

// account is the state machine. Its snapshots have the table of requests, too.
type account struct {
	balance  int64
	requests once.Table[once.Bytes]
	clock    atomic.Pointer[once.Clock] // no part of the state; it runs on from the last command
}

func (a *account) Apply(command []byte) string {
	var d deposit
	if err := gob.NewDecoder(bytes.NewReader(command)).Decode(&d); err != nil {
		return err.Error()
	}
	a.requests.Advance(d.Time)
	a.setClock()
	answer, verdict := a.requests.Do(&d.Request, func() once.Bytes {
		a.balance += d.Amount
		return fmt.Append(nil, "balance ", a.balance)
	})
	if verdict != once.First && verdict != once.Repeated {
		return verdict.Error()
	}
	return string(answer)
}

func (a *account) Snapshot(w io.Writer) error {
	if err := binary.Write(w, binary.BigEndian, a.balance); err != nil {
		return err
	}
	return once.Write(w, &a.requests)
}

func (a *account) Restore(r io.Reader) (err error) {
	if err := binary.Read(r, binary.BigEndian, &a.balance); err != nil {
		return err
	}
	a.requests, err = once.Read(bufio.NewReader(r))
	a.setClock()
	return err
}

var processStart = time.Now()

func (a *account) setClock() {
	var clock once.Clock
	clock.Start(a.requests.Now(), time.Since(processStart).Milliseconds())
	a.clock.Store(&clock)
}

// bank is one server.
type bank struct {
	*server.Machine[string]
	account *account
}

func openBank(config server.NodeConfig) bank {
	a := &account{requests: once.New[once.Bytes](once.DefaultLimits())}
	a.setClock()
	machine, err := server.OpenMachine(config, a, 3) // a real program takes a snapshot every few thousand entries
	check(err)
	return bank{machine, a}
}

// pay is the client. It tries each server until one answers. The key makes every retry safe.
func pay(banks []bank, key string, amount int64) string {
	request := once.Request{ID: once.NewKeyID(key), Number: 1, Fingerprint: sha256.Sum256(fmt.Append(nil, amount))}
	for attempt := 0; ; attempt++ {
		b := banks[attempt%len(banks)]
		now := b.account.clock.Load().Stamp(time.Since(processStart).Milliseconds())
		var command bytes.Buffer
		check(gob.NewEncoder(&command).Encode(deposit{now, request, amount}))
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		answer, err := b.Apply(ctx, command.Bytes())
		cancel()
		if err == nil {
			return answer
		}
		<-time.After(10 * time.Millisecond)
	}
}

// threeServers returns the configs of a cluster on free ports. A real program runs one server in
// each process, with a fixed Addr and no Listener.
func threeServers(dir string) (configs []server.NodeConfig) {
	var members []server.Member
	for id := raft.ServerID(1); id <= 3; id++ {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		check(err)
		members = append(members, server.Member{ID: id, Addr: listener.Addr().String()})
		configs = append(configs, server.NodeConfig{Dir: filepath.Join(dir, fmt.Sprint(id)), Listener: listener})
	}
	for i, m := range members {
		configs[i].Identity, configs[i].Addr = server.NewIdentity("bank", m.ID, members), m.Addr
	}
	return configs
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

// Three servers replicate an account. They restart from their snapshots, and still recognise a retry.
func ExampleOpenMachine() {
	dir, err := os.MkdirTemp("", "bank")
	check(err)
	defer os.RemoveAll(dir)
	configs := threeServers(dir)
	for _, orders := range [][]string{{"order 1", "order 2"}, {"order 1", "order 3"}} {
		var banks []bank
		for i := range configs {
			banks = append(banks, openBank(configs[i]))
			configs[i].Listener = nil // the next start listens at Addr
		}
		for _, order := range orders {
			fmt.Println(order+":", pay(banks, order, 5))
		}
		for _, b := range banks {
			check(b.Stop())
		}
	}
	// Output:
	// order 1: balance 5
	// order 2: balance 10
	// order 1: balance 5
	// order 3: balance 15
}
