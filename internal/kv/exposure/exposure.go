// Package exposure decides which addresses can be used without certificates. The library, the command
// raftkv and the servers in the folder engines all follow its one rule, [Check].
package exposure

import (
	"crypto/tls"
	"fmt"
	"net"
	"net/netip"
	"strings"

	"raftkv/raft"
)

// Check returns an error that wraps [raft.ErrConfig] if other machines could use address (host:port) without
// a certificate, unless insecure allows that. Only localhost and the loopback addresses count as this machine.
// Check looks up no name, because the answer could change before the name is used.
func Check(address string, security *tls.Config, insecure bool) error {
	if security != nil || insecure || onThisMachine(address) {
		return nil
	}
	return fmt.Errorf("%w: other machines could read and change all data at %q; set TLS or Insecure, or use 127.0.0.1",
		raft.ErrConfig, address)
}

func onThisMachine(address string) bool {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		host = address
	}
	ip, _ := netip.ParseAddr(host) // a name gives the zero value, which is not a loopback address
	return ip.IsLoopback() || strings.EqualFold(host, "localhost")
}
