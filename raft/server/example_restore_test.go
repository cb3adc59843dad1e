package server_test

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"time"

	"raftkv/raft/server"
)

// backUp writes a backup that has every acknowledged command. Only the leader can answer.
func (b bank) backUp(ctx context.Context, w io.Writer) error {
	var state *accounts
	if err := b.Read(ctx, func() { state = b.accounts.clone() }); err != nil {
		return err
	}
	return state.Snapshot(w)
}

// A cluster is backed up and lost. A new one begins with the backup, and still recognises a retry.
func ExampleRestoreDirectory() {
	dir, err := os.MkdirTemp("", "bank")
	check(err)
	defer os.RemoveAll(dir)
	backup, err := os.Create(filepath.Join(dir, "backup"))
	check(err)
	defer backup.Close()

	banks := startBanks(threeServers(dir))
	pay(banks, "order 1", 5)
	retry(banks, func(ctx context.Context, b bank) error { return b.backUp(ctx, backup) })
	for _, b := range banks {
		check(b.Stop())
	}

	listener, err := net.Listen("tcp", "127.0.0.1:0")
	check(err)
	config := server.NodeConfig{Dir: filepath.Join(dir, "restored"), Listener: listener, ElectionTimeout: 50 * time.Millisecond}
	config.Identity = server.NewIdentity("bank", 1, []server.Member{{ID: 1, Addr: listener.Addr().String()}})
	check(server.RestoreDirectory(config, newAccounts(), backup))
	config.Identity, err = server.StoredIdentity(config.Dir)
	check(err)
	banks = []bank{startBank(context.Background(), config)}
	fmt.Println("order 1:", pay(banks, "order 1", 5))
	fmt.Println("order 2:", pay(banks, "order 2", 5))
	check(banks[0].Stop())
	// Output:
	// order 1: balance 5
	// order 2: balance 10
}
