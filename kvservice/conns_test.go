package kvservice

import (
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// lateListener has taken a connection from the system just before Close, but Accept returns it only later.
type lateListener struct {
	net.Listener
	late chan net.Conn
}

func (l lateListener) Close() error { return nil }

func (l lateListener) Accept() (net.Conn, error) { return <-l.late, nil }

// Stop waits until all connections are closed. If one stayed open, its client could delay Stop for ever.
func TestConnectionThatArrivesDuringStopIsClosed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		system := lateListener{late: make(chan net.Conn)}
		l := newClientListener(system, 1, 1)
		go func() { _, _ = l.Accept() }()
		synctest.Wait()
		require.NoError(t, l.Close())
		l.closeConns()

		client, server := net.Pipe()
		defer client.Close()
		require.NoError(t, client.SetDeadline(time.Now().Add(time.Second)))
		system.late <- server
		_, err := client.Read(make([]byte, 1))
		require.ErrorIs(t, err, io.EOF)
		l.served.Wait()
	})
}
