package transport

import (
	"context"
	"crypto/tls"
	"net"

	"raftkv/raft"
	"raftkv/raft/certs"
)

// secureListener accepts connections with TLS. The handshake of TLS comes with the first
// read.
type secureListener struct {
	net.Listener
	config *tls.Config
}

func (l secureListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return secureConn{tls.Server(conn, l.config)}, nil
}

// secureDial connects like dial, with TLS. The other side must have the certificate of
// the server that is dialled, at whatever address.
func secureDial(dial dialFunc, config *tls.Config) dialFunc {
	return func(ctx context.Context, to raft.ServerID, addr string) (net.Conn, error) {
		conn, err := dial(ctx, to, addr)
		if err != nil {
			return nil, err
		}
		config := config.Clone()
		// A CA that was replaced since the start; see certs.Load.
		if config.GetConfigForClient != nil {
			changed, err := config.GetConfigForClient(&tls.ClientHelloInfo{Conn: conn})
			if err == nil && changed != nil && changed.RootCAs != nil {
				config.RootCAs = changed.RootCAs
			}
		}
		config.ServerName = certs.ServerName(to)
		return secureConn{tls.Client(conn, config)}, nil
	}
}

// secureConn closes without a farewell, because that could wait for the other side.
// Frames show by their length whether they are complete.
type secureConn struct{ *tls.Conn }

func (c secureConn) Close() error { return c.NetConn().Close() }

// checkCertificate checks that the other side has the certificate of the server that it
// says it is. A client of the same CA, or another server, has not.
func checkCertificate(conn net.Conn, id raft.ServerID) error {
	secure, ok := conn.(secureConn)
	if !ok {
		return nil
	}
	if err := secure.ConnectionState().PeerCertificates[0].VerifyHostname(certs.ServerName(id)); err != nil {
		return protocolErrorf("it says that it is server %d, but has another certificate: %v", id, err)
	}
	return nil
}
