package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strconv"
	"time"

	"raftkv/api"
	"raftkv/kvclient"
	"raftkv/raft"
	"raftkv/raft/certs"
)

// joinTimeout limits how long a new server looks for its cluster.
const joinTimeout = 5 * time.Second

// joined is what a new server must know about its cluster.
type joined struct {
	cluster raft.ClusterID
	name    string
	after   raft.Index // kvservice.NodeConfig's JoinAfter
	added   bool       // the server is a member already
}

// findCluster asks the servers at --join for their cluster. It refuses an id or an address that
// another member has.
func (f *serveFlags) findCluster(ctx context.Context) (joined, error) {
	if err := api.CheckAddress(f.announcedRaft()); err != nil {
		return joined{}, refused("the other servers cannot reach this one at --raft %s: %v; "+
			"add --advertise-raft host:port", f.raft, err)
	}
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	addresses := clientFlags{endpoints: f.join, certs: f.certs, holder: certs.Server(raft.ServerID(f.id))}
	client, err := addresses.client(io.Discard)
	if err != nil {
		return joined{}, err
	}
	defer client.Close()
	var last error = kvclient.ErrNoEndpoints
	for _, address := range addresses.list() {
		status, err := client.Status(ctx, address)
		if err != nil {
			last = err
			continue
		}
		if len(status.Configuration.Voters) == 0 {
			return joined{}, refused("--join: the server at %s is not a member yet; "+
				"use the address of a member", address)
		}
		// Only the leader knows the members for certain. Another server can report an old
		// configuration, with an earlier server of this id.
		now, err := client.Members(ctx)
		if err != nil {
			last = err
			continue
		}
		status.Configuration, status.Members = now.Configuration, now.Members
		return f.checkCluster(address, status)
	}
	return joined{}, refused("--join: cannot reach the cluster at %s (%s); "+
		"use the HTTP address of a running server", f.join, innermost(last))
}

// announcedRaft returns the address that the other servers are told.
func (f *serveFlags) announcedRaft() string { return cmp.Or(f.advertiseRaft, f.raft) }

func (f *serveFlags) checkCluster(address string, status *api.StatusResponse) (joined, error) {
	cluster, err := strconv.ParseUint(status.Cluster, 16, 64)
	if err != nil || cluster == 0 {
		return joined{}, refused("--join: the server at %s reports the invalid cluster id %q",
			address, status.Cluster)
	}
	if f.nameGiven && f.clusterName != status.ClusterName {
		return joined{}, refused("--join: the cluster at %s is called %q, not %q; omit --cluster-name",
			address, status.ClusterName, f.clusterName)
	}
	addr := f.announcedRaft()
	found := joined{cluster: raft.ClusterID(cluster), name: status.ClusterName, after: raft.Index(status.Configuration.Index)}
	for _, m := range status.Members {
		switch {
		case m.ID != f.id && m.Raft == addr:
			return joined{}, refused("--join: server %[2]d has the address %[1]s; "+
				"use another address, or remove that server first", addr, m.ID)
		case m.ID == f.id && (m.Role != api.RoleLearner || m.Since == 0):
			return joined{}, refused("--join: server %d was a member before, at %s, but %s is new; "+
				"use another id. If the disk of that server is lost, remove it first: raftkv member remove %[1]d",
				f.id, m.Raft, f.data)
		case m.ID == f.id && m.Raft != addr:
			return joined{}, refused("--join: server %d is at %s, not at %s; "+
				"use another id, or remove that server first", f.id, m.Raft, addr)
		case m.ID == f.id:
			found.added, found.after = true, raft.Index(m.Since-1)
		}
	}
	return found, nil
}

// joinHint returns the next step for the operator.
func (f *serveFlags) joinHint(found joined) string {
	if found.added {
		return fmt.Sprintf("joining: server %d is a member of cluster %016x already",
			f.id, uint64(found.cluster))
	}
	return fmt.Sprintf("joining: cluster %016x; add this server with: raftkv member add %d=%s",
		uint64(found.cluster), f.id, shellWord(f.announcedRaft()))
}
