package main

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// A server with certificates closes a plain connection without a response.
func TestCommandsAdviseCertsIfTheServerHangsUp(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { cut(w) }))
	t.Cleanup(server.Close)
	for _, command := range []string{"snapshot save backup", "snapshot take", "status"} {
		t.Run(command, func(t *testing.T) {
			t.Parallel()
			s := newShell(t, server.URL)
			var said string
			for _, timeout := range []string{"200ms", "2s", "10s"} { // a busy machine may not connect in time
				got := s.run(append(strings.Fields(command), "--timeout", timeout)...)
				require.NotZero(t, got.code)
				if said = got.stdout + got.stderr; strings.Contains(said, "EOF") {
					break
				}
			}
			require.Contains(t, said, "EOF; if the server has certificates, use --certs")
		})
	}
}
