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
		require.NoError(t, err, "the server must connect to a peer when it has a message for it")
		t.Cleanup(func() { conn.Close() })
		require.NoError(t, conn.SetDeadline(deadline))
		var m Message
		decoder := gob.NewDecoder(conn)
		require.NoError(t, decoder.Decode(&m), "the server must send its message on the new connection")
		require.Equal(t, term, m.Term(), "the first message after the peer's restart must not be lost")
		for range 2 {
			outbox <- m
			require.NoError(t, decoder.Decode(new(Message)), "the server must reuse a working connection")
		}

		// The peer stops. It closes only its sending half, to see when the server has noticed.
		require.NoError(t, conn.CloseWrite())
		_, err = io.ReadAll(conn)
		require.NoError(t, err, "the server must close a connection that the peer has closed")
	}
}
