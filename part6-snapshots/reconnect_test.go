package raft

import (
	"encoding/gob"
	"io"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Followers send each other messages only in elections, so each lost one can cost an election.
func TestSystemRestartedPeerGetsTheFirstMessage(t *testing.T) {
	peer, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	require.NoError(t, err)
	defer peer.Close()
	deadline := time.Now().Add(30 * time.Second)
	require.NoError(t, peer.SetDeadline(deadline))

	s, outbox := &Server{ctx: t.Context()}, make(chan Message)
	s.wg.Go(func() { s.writeTo(peer.Addr().String(), outbox) })
	t.Cleanup(s.wg.Wait)
	defer close(outbox)

	for term := Term(1); term <= 3; term++ {
		outbox <- Message{Body: RequestVoteArgs{Term: term}}
		conn, err := peer.AcceptTCP()
		require.NoError(t, err)
		t.Cleanup(func() { conn.Close() })
		require.NoError(t, conn.SetDeadline(deadline))
		var m Message
		require.NoError(t, gob.NewDecoder(conn).Decode(&m))
		require.Equal(t, term, m.Term())

		// The peer stops. It closes only its sending half, to see when the server has noticed.
		require.NoError(t, conn.CloseWrite())
		_, err = io.ReadAll(conn)
		require.NoError(t, err, "the server must close a connection that the peer has closed")
	}
}
