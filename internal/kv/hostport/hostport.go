// Package hostport parses the addresses in flags and requests. It looks up no name and dials nothing.
package hostport

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"strconv"
	"strings"
)

var (
	hostName = regexp.MustCompile(`^[\pL\pM\pN._-]*$`)

	// notIPv6 matches brackets around a name or an IPv4 address. Package net allows them, but a URL does not.
	notIPv6 = regexp.MustCompile(`\[([^:\]]*)\]`)
)

// Split returns the parts of host:port. The host can be empty and the port 0, as in the address
// of a listener.
func Split(address string) (host string, port uint16, _ error) {
	host, number, err := net.SplitHostPort(address)
	switch {
	case err == nil:
	case !strings.Contains(address, ":") || strings.HasSuffix(address, "]"):
		return "", 0, errors.New("it has no port")
	case strings.Contains(address, "/"):
		return "", 0, errCharacters
	default:
		return "", 0, errors.New("it has misplaced colons or brackets; an IPv6 address is written as in [::1]:9080")
	}
	name := host
	if ip, err := netip.ParseAddr(host); err == nil {
		name = ip.Zone()
	}
	if !hostName.MatchString(name) {
		return "", 0, errCharacters
	}
	n, err := strconv.ParseUint(number, 10, 16)
	if err != nil {
		return "", 0, fmt.Errorf("the port %q is not a number from 1 to 65535", number)
	}
	return host, uint16(n), nil
}

var errCharacters = errors.New("it contains characters that are not allowed in an address")

// InURL returns an address, with or without a scheme, as a URL must spell it: the zone of
// [fe80::1%eth0]:8080 is escaped, and only an IPv6 address has brackets.
func InURL(address string) string {
	if !strings.Contains(address, "[") {
		return address
	}
	if !strings.Contains(address, "%25") {
		address = strings.Replace(address, "%", "%25", 1)
	}
	return notIPv6.ReplaceAllString(address, "$1")
}
