// This program has an account that hashicorp/raft replicates. It pays in five coins, gets
// no answer, and asks again: first without and then with sessions.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"raftkv/engines/hashicorp/sessions"
	"raftkv/once"
)

// account is a raft.FSM like yours. It knows nothing of sessions.
type account struct{ Balance int }

func (a *account) Apply(l *raft.Log) any {
	a.Balance += int(l.Data[0])
	return fmt.Appendf(nil, "the balance is %d", a.Balance)
}

func (a *account) Restore(r io.ReadCloser) error { return json.NewDecoder(r).Decode(a) }

func (a *account) Snapshot() (raft.FSMSnapshot, error) { return *a, nil }

func (a account) Persist(s raft.SnapshotSink) error {
	if err := json.NewEncoder(s).Encode(a); err != nil {
		return errors.Join(err, s.Cancel()) // after nil, hashicorp/raft would delete the log
	}
	return s.Close()
}

func (account) Release() {}

func main() {
	config := raft.DefaultConfig()
	config.LocalID = "1"
	config.Logger = hclog.NewNullLogger()
	disk := raft.NewInmemStore() // for a try; a real node needs a disk
	address, transport := raft.NewInmemTransport("")
	r, err := raft.NewRaft(config, sessions.Wrap(new(account)), disk, disk, raft.NewInmemSnapshotStore(), transport)
	if err != nil {
		log.Fatal(err)
	}
	r.BootstrapCluster(raft.Configuration{Servers: []raft.Server{{ID: "1", Address: address}}})
	<-r.LeaderCh()

	coins := []byte{5}
	for range 2 {
		future := r.Apply(coins, time.Second)
		if err := future.Error(); err != nil {
			log.Fatal(err)
		}
		fmt.Printf("raft.Apply:     %s\n", future.Response())
	}

	proposer := sessions.NewProposer(r, once.DefaultLimits())
	request := once.Request{ID: once.NewKeyID("payment 17"), Number: 1}
	for range 2 {
		answer, err := proposer.Apply(context.Background(), request, coins)
		if err != nil {
			log.Fatal(err)
		}
		fmt.Printf("proposer.Apply: %s\n", answer)
	}
}
