package page

import (
	"io/fs"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Another web page must not reach the servers through a visitor's browser.
func TestHandlerRefusesOtherPages(t *testing.T) {
	handler := Handler("live.js", http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusNoContent) }))
	for _, c := range []struct {
		name, method, host, origin, contentType string
		want                                    int
	}{
		{"the page", "GET", "127.0.0.1:8000", "", "", 200},
		{"by name", "GET", "localhost:8000", "", "", 200},
		{"IPv6", "GET", "[::1]:8000", "", "", 200},
		{"a foreign name that leads here", "GET", "evil.example:8000", "", "", 403},
		{"an order", "POST", "127.0.0.1:8000", "http://127.0.0.1:8000", "application/json", 204},
		{"an order of another page", "POST", "127.0.0.1:8000", "http://evil.example", "application/json", 403},
		{"an order of another port", "POST", "127.0.0.1:8000", "http://127.0.0.1:9000", "application/json", 403},
		{"an order that a form can send", "POST", "127.0.0.1:8000", "http://127.0.0.1:8000", "text/plain", 415},
	} {
		path := map[string]string{"GET": "/", "POST": "/live/do"}[c.method]
		req := httptest.NewRequest(c.method, path, nil)
		req.Host = c.host
		req.Header.Set("Origin", c.origin)
		req.Header.Set("Content-Type", c.contentType)
		got := httptest.NewRecorder()
		handler.ServeHTTP(got, req)
		require.Equal(t, c.want, got.Code, c.name)
	}
}

// A reader behind a proxy or on a remote machine cannot simply type another host name.
func TestRefusalOfAHostNameSaysWhatToDo(t *testing.T) {
	got := httptest.NewRecorder()
	Handler("live.js", http.NotFoundHandler()).ServeHTTP(got, httptest.NewRequest(http.MethodGet, "http://lab.example:8000/", nil))
	require.Equal(t, http.StatusForbidden, got.Code)
	require.Contains(t, got.Body.String(), "ssh -L")
	require.Contains(t, got.Body.String(), "HTTP proxy")
}

// The page loads nothing from elsewhere, and has no code that its policy forbids.
func TestFilesAreAlone(t *testing.T) {
	require.NoError(t, fs.WalkDir(files, ".", func(name string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		text, err := files.ReadFile(name)
		for _, bad := range []string{"http://", "https://", "//cdn", "style=", "onclick=", "@import"} {
			require.NotContains(t, strings.ReplaceAll(string(text), "http://www.w3.org", ""), bad, name)
		}
		return err
	}))
}
