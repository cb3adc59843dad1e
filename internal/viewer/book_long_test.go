//go:build long

package viewer

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestBookIsServedWithoutTheGoCommand(t *testing.T) {
	t.Setenv("PATH", "")
	handler, err := Viewer{Root: repository.Root, Book: true}.Handler()
	require.NoError(t, err)
	for address, want := range map[string]string{
		"localhost/":      "Start reading",
		"localhost/docs/": "Contents",
		"localhost/docs/chapters/03-commands.html": "short-message.svg",
		"localhost/docs/figures/short-message.svg": "<svg",
		"localhost/explore/index.html":             "See every step",
		"localhost/explore.html":                   "See every step",
		"localhost/explore/data/contents.json":     `"Book":true`,
		"localhost/data/contents.json":             `"Static":false`,
		"localhost/go.sum":                         "Page not found",
		"other.example/readme.html":                "only under an IP address",
	} {
		got := httptest.NewRecorder()
		handler.ServeHTTP(got, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+address, nil))
		require.Contains(t, got.Body.String(), want, address)
		require.Equal(t, want == "Page not found", got.Code == http.StatusNotFound, address)
	}
}
