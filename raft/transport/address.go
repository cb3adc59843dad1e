package transport

import (
	"net"
	"net/netip"
	"strconv"
)

// checkOwnAddress warns if the address that the cluster has stored for this server is not the address
// at which it listens. This is not an error, because a port can be forwarded. The caller holds mu.
func (e *endpoint) checkOwnAddress(stored string) {
	listens, isTCP := e.listener.Addr().(*net.TCPAddr)
	if !isTCP || stored == e.ownAddress {
		return
	}
	e.ownAddress = stored
	if leadsElsewhere(stored, listens) {
		e.cfg.Logger.Warn("the cluster knows this server at another address, and sends nothing to this one unless that "+
			"address is forwarded; see \"Move a server\" in docs/operate.md. Never start a copy of a data directory",
			"id", uint64(e.cfg.ID), "stored", stored, "listens", listens.String())
	}
}

// leadsElsewhere reports whether address is certainly not the address of the listener. It does not
// resolve host names.
func leadsElsewhere(address string, listens *net.TCPAddr) bool {
	host, port, err := net.SplitHostPort(address)
	if err != nil || port == "0" {
		return false
	}
	if n, err := strconv.Atoi(port); err == nil && n != listens.Port {
		return true
	}
	ip, err := netip.ParseAddr(host)
	return err == nil && !listens.IP.IsUnspecified() && !listens.IP.Equal(ip.AsSlice())
}
