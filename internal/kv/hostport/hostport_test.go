package hostport

import (
	"net/url"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAnAcceptedAddressWorksInAURL(t *testing.T) {
	for _, address := range []string{
		"a:1", "kv_1.example-2.com.:65535", ":0", "0.0.0.0:80", "[::1]:1", "[fe80::1%eth0]:1", "[127.0.0.1]:1", "[a]:1", "bücher:1",
	} {
		host, _, err := Split(address)
		require.NoError(t, err, address)
		u, err := url.Parse(InURL(InURL("http://" + address)))
		require.NoError(t, err, address)
		require.Equal(t, host, u.Hostname())
	}
}

func TestMalformedAddresses(t *testing.T) {
	for address, want := range map[string]string{
		"": "no port", "a": "no port", "[::1]": "no port", "::1:9001": "[::1]:9080", "a:1:2": "colons", "[::1:1": "brackets",
		"[[::1]]:1": "brackets", "[1:2]:1": "characters", "http://a:1": "characters", "u@a:1": "characters", "a?b:1": "characters",
		"a b:1": "characters", "a\x00:1": "characters", "[::1%a/b]:1": "characters", "a:": "port", "a:http": "port", "a:65536": "port",
	} {
		_, _, err := Split(address)
		require.ErrorContains(t, err, want, address)
	}
}
