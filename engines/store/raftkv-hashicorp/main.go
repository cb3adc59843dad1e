// Raftkv-hashicorp is `raftkv serve` on hashicorp/raft and raft-boltdb. See ../README.md.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"raftkv/api"
	"raftkv/engines/store/engine"
	"raftkv/internal/kv/daemon"
	"raftkv/kvservice"
	"raftkv/raft"
	"raftkv/raft/server"
)

// minElectionTimeout is the least that hashicorp/raft accepts.
const minElectionTimeout = 5 * time.Millisecond

func main() {
	config := kvservice.NodeConfig{Open: open, Members: map[raft.ServerID]string{}}
	flag.Uint64Var((*uint64)(&config.ID), "id", 0, "number of this server, from 1")
	flag.StringVar(&config.RaftAddr, "raft", "127.0.0.1:9080", "address for the other servers, host:port")
	flag.StringVar(&config.ClusterName, "cluster-name", "raftkv-hashicorp", "name that distinguishes clusters with the same addresses")
	flag.DurationVar(&config.ElectionTimeout, "election-timeout", 500*time.Millisecond, "shortest time without a leader before an election")
	flag.BoolVar(&config.UnsafeNoDirSync, "unsafe-no-dir-sync", false, daemon.UnsafeNoDirSyncUsage)
	data := flag.String("data", "", "data directory; created at the first start")
	cluster := flag.String("cluster", "", "raft addresses of all servers: 1=ADDR,2=ADDR,…")
	join := flag.String("join", "", "not supported, because the members cannot change on this engine")
	flag.String("advertise-raft", "", "ignored, because --cluster has the address")
	engine.Main(&config, func(ctx context.Context) error {
		if *join != "" {
			return errors.New("the members cannot change on this engine; use --cluster, not --join")
		}
		if config.ElectionTimeout < minElectionTimeout {
			return fmt.Errorf("invalid --election-timeout %v; use at least %v", config.ElectionTimeout, minElectionTimeout)
		}
		for _, item := range engine.List(*cluster) {
			number, address, _ := strings.Cut(item, "=")
			id, err := strconv.ParseUint(number, 10, 64)
			if err != nil || api.CheckAddress(address) != nil || config.Members[raft.ServerID(id)] != "" {
				return fmt.Errorf("invalid server %q in --cluster; use 1=host:port,2=host:port,…", item)
			}
			config.Members[raft.ServerID(id)] = address
		}
		if *data == "" || config.Members[config.ID] == "" {
			return errors.New("serve needs --data, and an --id that is in --cluster")
		}
		if _, err := server.StoredIdentity(*data); err == nil {
			return fmt.Errorf("%s belongs to raftkv serve; use another --data", *data)
		}
		config.Data = filepath.Join(*data, "hashicorp") // so raftkv serve refuses --data
		return daemon.ProgressOf(ctx).AwaitFounding(ctx, &config)
	})
}
