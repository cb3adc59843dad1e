package server_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"

	"raftkv/raft"
	"raftkv/raft/server"
)

// changeMembers returns when a configuration is committed that edit leaves as it is. A leader can fail
// in the middle of a change, so edit must be safe to repeat.
func changeMembers(banks []bank, edit func(*raft.Configuration)) {
	retry(banks, func(ctx context.Context, b bank) error {
		next, index := b.Configuration()
		next.OldVoters = nil
		edit(&next)
		at, err := b.ChangeConfiguration(ctx, index, next.WithAddresses(next.Addresses...))
		if err != nil {
			return err
		}
		if at != index {
			return errors.New("the change has only begun")
		}
		return b.Read(ctx, func() {}) // a deposed leader could have an outdated configuration
	})
}

// join adds a running server, first as a learner. The leader refuses to make it a voter until it has caught up.
func join(banks []bank, id raft.ServerID, addr string) {
	changeMembers(banks, func(c *raft.Configuration) {
		if !c.Has(id) {
			c.Learners = with(c.Learners, id)
			c.Addresses = append(c.Addresses, raft.Address{ID: id, Addr: addr})
		}
	})
	changeMembers(banks, func(c *raft.Configuration) {
		c.Voters, c.Learners = with(c.Voters, id), without(c.Learners, id)
	})
}

func leave(banks []bank, id raft.ServerID) {
	changeMembers(banks, func(c *raft.Configuration) {
		c.Voters, c.Learners = without(c.Voters, id), without(c.Learners, id)
	})
}

func with(ids []raft.ServerID, id raft.ServerID) []raft.ServerID {
	return slices.Sorted(slices.Values(append(without(ids, id), id)))
}

func without(ids []raft.ServerID, id raft.ServerID) []raft.ServerID {
	return slices.DeleteFunc(ids, func(other raft.ServerID) bool { return other == id })
}

// Server 4 joins the cluster of the example of OpenMachine, and server 1 leaves it.
func ExampleOpenMachine_members() {
	dir, err := os.MkdirTemp("", "bank")
	check(err)
	defer os.RemoveAll(dir)
	configs := threeServers(dir)
	banks := startBanks(configs)
	pay(banks, "order 1", 5)

	listener, err := net.Listen("tcp", "127.0.0.1:0")
	check(err)
	var index raft.Index
	retry(banks, func(ctx context.Context, b bank) error {
		_, index = b.Configuration()
		return b.Read(ctx, func() {}) // only the leader's index counts
	})
	identity := server.JoinIdentity(configs[0].Identity.Cluster, "bank", 4, index)
	config := server.NodeConfig{Identity: identity, Dir: filepath.Join(dir, "4"), Listener: listener}
	banks = append(banks, startBank(context.Background(), config))
	join(banks, 4, listener.Addr().String())

	leave(banks, 1)
	check(banks[0].Stop())

	fmt.Println(pay(banks, "order 2", 5))
	retry(banks, func(ctx context.Context, b bank) error {
		members, _ := b.Configuration()
		return b.Read(ctx, func() { fmt.Println("the voters are", members.Voters) })
	})
	for _, b := range banks {
		check(b.Stop())
	}
	// Output:
	// balance 10
	// the voters are [2 3 4]
}
