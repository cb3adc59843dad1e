package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strconv"
	"time"

	"raftkv/api"
	"raftkv/internal/kv/daemon"
	"raftkv/kvclient"
	"raftkv/kvservice"
	"raftkv/raft"
	"raftkv/raft/certs"
	"raftkv/raft/server"
)

const (
	joinTimeout = 5 * time.Second        // for the answers of one server at --join
	joinPause   = 250 * time.Millisecond // between two rounds of --join-wait
)

// joined is what a new server must know about its cluster.
type joined struct {
	cluster raft.ClusterID
	name    string
	after   raft.Index // kvservice.NodeConfig's JoinAfter
	added   bool       // the server is a member already
}

// notYet is a reason why a server cannot join that can pass without the operator.
type notYet struct{ reason, advice string }

func (e *notYet) Error() string { return e.reason }

// checkJoin refuses flags with which no waiting would help.
func (f *serveFlags) checkJoin() error {
	if err := api.CheckAddress(f.announcedRaft()); err != nil {
		return refused("the other servers cannot reach this one at --raft %s: %v; "+
			"add --advertise-raft host:port", f.raft, err)
	}
	addresses := splitList(f.join)
	if len(addresses) == 0 || slices.ContainsFunc(addresses, func(a string) bool { return !isEndpoint(a) }) {
		return refused("invalid --join %q; use the HTTP address of a running server, host:port", f.join)
	}
	return nil
}

// awaitCluster completes config for a server that joins. It asks again until --join-wait is over.
// If ctx ends, it returns nil.
func (f *serveFlags) awaitCluster(ctx context.Context, progress *daemon.Progress, config *kvservice.NodeConfig) error {
	progress.Monitor.Waiting("joining: asking " + f.join)
	for end := time.Now().Add(f.joinWait); ; {
		found, err := f.findCluster(ctx)
		later, canPass := errors.AsType[*notYet](err)
		switch {
		case ctx.Err() != nil:
			return nil
		case err == nil:
			config.Join, config.JoinAfter, config.ClusterName = found.cluster, found.after, found.name
			progress.Say(f.joinHint(found))
			return nil
		case !canPass:
			return err
		case f.joinWait == 0:
			return refused("--join: %s; %s, or wait for it with --join-wait", later.reason, later.advice)
		case time.Now().After(end):
			return refused("--join: %s, and --join-wait %v has elapsed; %s", later.reason, f.joinWait, later.advice)
		}
		progress.Waiting(fmt.Sprintf("joining: server %d will wait up to %v: %s", f.id, f.joinWait, later.reason))
		select {
		case <-time.After(joinPause):
		case <-ctx.Done():
		}
	}
}

// joinAddresses returns the flags of a client of the servers at --join.
func (f *serveFlags) joinAddresses() *clientFlags {
	return &clientFlags{endpoints: f.join, certs: f.certs, holder: certs.Server(raft.ServerID(f.id))}
}

// warnOfIdleJoin logs if --join contradicts a directory that has been used before. The start does not wait for the
// answer, because a restart must not depend on another server.
func (f *serveFlags) warnOfIdleJoin(ctx context.Context, logger *slog.Logger) {
	stored, err := server.StoredIdentity(f.data)
	if err != nil {
		return // the start reports a damaged directory
	}
	own, reason := fmt.Sprintf("%016x", uint64(stored.Cluster)), ""
	switch {
	case isRestored(stored):
		reason = "a restore has made this directory for a separate cluster"
	case len(stored.Members) > 0:
		reason = "this directory has begun its cluster with --cluster"
	default:
		theirs := f.clusterAtJoin(ctx)
		if theirs == "" || theirs == own {
			return
		}
		reason = fmt.Sprintf("this directory has joined cluster %s, and cluster %s answers at %s", own, theirs, f.join)
	}
	logger.Warn("--join has no effect, because "+reason+": if the directory is the right one, omit --join; "+
		"otherwise stop this server and correct --data, or start it on an empty directory", "dir", f.data, "see", togetherRunbook)
}

// clusterAtJoin returns the id of the cluster at --join, or "" if no server answers there within a minute.
func (f *serveFlags) clusterAtJoin(ctx context.Context) string {
	client, err := f.joinAddresses().client(io.Discard)
	if err != nil {
		return ""
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	id, _ := client.ClusterID(ctx)
	return id
}

// findCluster asks each server at --join once for its cluster. It refuses an id or an address that
// another member has.
func (f *serveFlags) findCluster(ctx context.Context) (joined, error) {
	addresses := f.joinAddresses()
	client, err := addresses.client(io.Discard)
	if err != nil {
		return joined{}, err
	}
	defer client.Close()
	for _, address := range addresses.list() {
		var status *api.StatusResponse
		if status, err = f.askCluster(ctx, client, address); err == nil {
			return f.checkCluster(address, status)
		}
	}
	return joined{}, err
}

// askCluster returns the status of one server, with the present members. The error is a *notYet.
func (f *serveFlags) askCluster(ctx context.Context, client *kvclient.KVClient, address string) (*api.StatusResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	unreachable := func(err error) error {
		return &notYet{fmt.Sprintf("cannot reach the cluster at %s (%s)", f.join, shortly(err)), "use the HTTP address of a running server"}
	}
	status, err := client.Status(ctx, address)
	if err != nil {
		return nil, unreachable(err)
	}
	if len(status.Configuration.Voters) == 0 {
		return nil, &notYet{fmt.Sprintf("the server at %s is not a member yet", address), "use the address of a member"}
	}
	// Only the leader knows the members for certain. Another server can report an old
	// configuration, with an earlier server of this id.
	now, err := confirmedMembers(ctx, client)
	if err != nil {
		return nil, unreachable(err)
	}
	status.Configuration, status.Members = now.Configuration, now.Members
	return status, nil
}

// announcedRaft returns the address that the other servers are told.
func (f *serveFlags) announcedRaft() string { return cmp.Or(f.advertiseRaft, f.raft) }

func (f *serveFlags) checkCluster(address string, status *api.StatusResponse) (joined, error) {
	cluster, err := strconv.ParseUint(status.Cluster, 16, 64)
	if err != nil || cluster == 0 {
		return joined{}, refused("--join: the server at %s reports the invalid cluster id %q; use the HTTP address of a raftkv server",
			address, status.Cluster)
	}
	if f.namesOtherCluster(status.ClusterName) {
		return joined{}, refused("--join: the cluster at %s is called %q, not %q; correct --join or --cluster-name",
			address, status.ClusterName, f.clusterName)
	}
	addr := f.announcedRaft()
	found := joined{cluster: raft.ClusterID(cluster), name: status.ClusterName, after: raft.Index(status.Configuration.Index)}
	for _, m := range status.Members {
		switch {
		case m.ID != f.id && m.Raft == addr:
			return joined{}, refused("--join: server %[2]d already has the address %[1]s; "+
				"give this server a different --raft address, or remove that server first if it is permanently lost", addr, m.ID)
		case m.ID == f.id && m.Raft != addr && m.Role != api.RoleLearner:
			return joined{}, refused("--join: server %d was a member before, at %s, but %s; "+
				"to restart that server, mount its disk or correct --data. A server at a different address needs "+
				"a new id: start it with that id, and if it replaces server %[1]d, run `raftkv member replace %[1]d=NEW_ID@%[4]s`",
				f.id, m.Raft, whatIsMissing(f.data), addr)
		case m.ID == f.id && m.Raft != addr:
			return joined{}, refused("--join: server %d is at %s, not at %s; "+
				"correct --raft, or use another id", f.id, m.Raft, addr)
		case m.ID == f.id && (m.Role != api.RoleLearner || m.Since == 0):
			return joined{}, refused("--join: server %d was a member before, at %s, but %s; "+
				"for a new server or a new machine use another id, and to restart that server, mount its disk or correct --data. "+
				"If only its disk is lost, remove it first: raftkv member remove %[1]d",
				f.id, m.Raft, whatIsMissing(f.data))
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
	// The command must also work beside this server, where the default endpoint is this server itself.
	command := fmt.Sprintf("raftkv member add %d=%s --endpoints %s", f.id, shellWord(f.announcedRaft()), shellWord(f.join))
	first := ""
	switch {
	case f.certs.dir != "" && certs.Check(f.certs.dir, certs.Client) != nil: // a server needs no client.pem
		first = "set " + certsEnv + " to a directory with ca.crt and client.pem, and "
	case f.certs.dir != "":
		command += " --certs " + shellWord(f.certs.dir)
	case f.certs.insecure:
		command += " --insecure"
	}
	return fmt.Sprintf("joining: cluster %016x; %sadd this server with: %s", uint64(found.cluster), first, command)
}
