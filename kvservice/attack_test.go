package kvservice

import (
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"math"
	"net"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/kvclient"
	"raftkv/raft"
	"raftkv/raft/certs"
	"raftkv/raft/transport"
)

// attack returns messages that each did harm once. The cluster is in this term.
func attack(from raft.ServerID, term raft.Term) []raft.Body {
	entry := raft.LogEntry{Term: term, Command: []byte("evil")}
	return []raft.Body{
		raft.AppendEntriesArgs{Term: term, LeaderID: from},                                                                         // ends the leader
		raft.AppendEntriesArgs{Term: math.MaxUint64, LeaderID: from},                                                               // ends elections
		raft.AppendEntriesArgs{Term: term, LeaderID: from, Entries: []raft.LogEntry{entry}, LeaderCommit: 1},                       // writes history anew
		raft.RequestVoteArgs{Term: math.MaxUint64, CandidateID: from, LastLogIndex: 1 << 40, LastLogTerm: 1 << 40, Transfer: true}, // wants to lead
		raft.AppendEntriesReply{Term: term, Success: true, AskedTerm: term, MatchIndex: 1 << 40, Round: 1 << 40},                   // has everything
	}
}

// The Raft ports accept only a server that has the certificate for its id. If such a server
// sends nonsense, the others drop it. The cluster serves all the time.
func TestSystemAttacksOnTheRaftPort(t *testing.T) {
	needsOpenFiles(t, 1000)
	dir, foreign := t.TempDir(), t.TempDir()
	for _, dir := range []string{dir, foreign} {
		_, err := certs.MakeCA(dir, time.Hour)
		require.NoError(t, err)
		for id := raft.ServerID(1); id <= 4; id++ {
			_, err := certs.MakeServer(dir, id, []string{"127.0.0.1"}, time.Hour)
			require.NoError(t, err)
		}
	}
	_, err := certs.MakeServer(dir, 5, nil, -time.Second)
	require.NoError(t, err)
	_, err = certs.MakeClient(dir, time.Hour)
	require.NoError(t, err)
	load := func(dir, holder string) *tls.Config {
		config, err := certs.Load(dir, holder)
		require.NoError(t, err)
		config.InsecureSkipVerify = holder != certs.Client // an attacker does not check who answers
		return config
	}

	s := newSystemWith(t, func(s *system) {
		s.tls = func(id raft.ServerID) *tls.Config {
			config, err := certs.Load(dir, certs.Server(id))
			require.NoError(t, err)
			return config
		}
	})
	var endpoints []string
	for _, n := range s.nodes {
		endpoints = append(endpoints, n.HTTPAddr())
	}
	client := kvclient.New(endpoints, kvclient.WithTLS(load(dir, certs.Client)))
	defer client.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	writes := ""
	serves := func() {
		t.Helper()
		result, err := client.Append(ctx, "x", "1")
		require.NoError(t, err)
		require.Equal(t, writes, result.PrevValue)
		writes += "1"
	}
	serves()
	// One attack replaces entry 1. A server that does not have this entry yet would believe it.
	for _, n := range s.nodes {
		s.eventually("the server has a history", func() bool { return n.raft.Status().CommitIndex > 0 })
	}
	server := kvclient.New(endpoints, kvclient.WithTLS(load(dir, certs.Server(4)))) // as serve --join does
	defer server.Close()
	_, err = server.Get(ctx, "x")
	require.NoError(t, err)
	require.Greater(t, certificateExpiry(s.nodes[1].service.config.TLS), float64(time.Now().Unix()))
	status, err := client.Status(ctx, endpoints[0])
	require.NoError(t, err)
	number, err := strconv.ParseUint(status.Cluster, 16, 64)
	require.NoError(t, err)
	cluster, term := raft.ClusterID(number), raft.Term(status.Term)

	for _, attacker := range []struct {
		name   string
		as     raft.ServerID
		tls    *tls.Config
		getsIn bool
	}{
		{"a stranger", 4, nil, false},
		{"a stranger with another CA", 4, load(foreign, certs.Server(4)), false},
		{"a client", 4, load(dir, certs.Client), false},
		{"another server", 4, load(dir, certs.Server(3)), false},
		{"a server whose certificate has expired", 5, load(dir, certs.Server(5)), false},
		{"a server of the CA that is no member", 4, load(dir, certs.Server(4)), true},
	} {
		log := &logBuffer{}
		tcp, err := transport.ListenTCP(transport.Config{
			Cluster: cluster, ID: attacker.as, Store: raft.StoreID{0xee}, Addr: "127.0.0.1:0", Peers: s.members,
			TLS: attacker.tls, Deliver: func([]raft.Message) {}, Logger: slog.New(slog.NewTextHandler(log, nil)),
		})
		require.NoError(t, err)
		for id := range s.members {
			s.eventually(fmt.Sprintf("%s hears from server %d", attacker.name, id), func() bool {
				return tcp.Connected(id) || strings.Contains(log.String(), fmt.Sprintf("cannot connect to a peer\" peer=%d", id))
			})
			require.Equal(t, attacker.getsIn, tcp.Connected(id), "%s at server %d", attacker.name, id)
			for _, body := range attack(attacker.as, term) {
				tcp.Send([]raft.Message{{Cluster: cluster, From: attacker.as, To: id, Body: body}})
			}
		}
		if attacker.getsIn {
			for id := range s.members {
				s.eventually("the nonsense has arrived", func() bool { return s.nodes[id].raft.Rejected() >= 2 }) // those of the last term
			}
		}
		serves()
		require.NoError(t, tcp.Close())
	}

	// Connections that say nothing do not keep a server out that has restarted.
	for _, addr := range s.members {
		for range 80 {
			conn, err := net.Dial("tcp", addr)
			require.NoError(t, err)
			defer conn.Close()
		}
	}
	s.stop(3)
	s.start(3)
	s.eventually("server 3 is back", func() bool { return s.nodes[1].raft.Connected(3) && s.nodes[3].raft.Connected(1) })
	serves()
}
