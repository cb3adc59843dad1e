// Command plainnode has the state machine of package kv and the HTTP server of package front, but no
// Raft and no disk. It gives an upper bound for any replicated store that is built from these two
// packages. Clients use only node 0.
package main

import (
	"log"

	"raftkv/internal/bench/peers/internal/front"
	"raftkv/internal/bench/peers/internal/kv"
	"raftkv/internal/bench/peers/internal/node"
)

func main() {
	c := node.Parse()
	log.Fatal(front.ServeFast(c.Clients[c.ID], store{kv.New(), c.ID == 0}))
}

type store struct {
	*kv.Machine
	leads bool
}

func (s store) Get(key string) (string, bool, error) {
	value, found := s.Machine.Get(key)
	return value, found, nil
}

func (s store) Leads() bool { return s.leads }
