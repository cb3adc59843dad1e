package kvservice

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/api"
)

// The examples of docs/http.md, played in their order, get the answers that
// stand there.
func TestExamplesOfTheHTTPPage(t *testing.T) {
	page, err := os.ReadFile("../docs/http.md")
	require.NoError(t, err)
	examples := regexp.MustCompile(`\$ curl (?:-H '([\w-]+): (.*)' )?--json '(.*)' localhost:8080(/\S+)\n +(.*)\n`).FindAllStringSubmatch(string(page), -1)
	require.Greater(t, len(examples), 15)

	s, _ := newUpgraded(t, Config{ID: 1})
	drawn := strings.NewReplacer() // a server draws a ClientID; the page shows one
	for _, example := range examples {
		body, path, want := drawn.Replace(example[3]), example[4], drawn.Replace(example[5])
		req := httptest.NewRequest(http.MethodPost, path, strings.NewReader(body))
		req.Header.Set("Content-Type", "application/json")
		if example[1] != "" {
			req.Header.Set(example[1], example[2])
		}
		w := ask(s, req)
		got := strings.TrimSpace(w.Body.String())
		if path == api.PathSession {
			var there, here api.SessionResponse
			require.NoError(t, api.DecodeResponse([]byte(want), &there))
			require.NoError(t, api.DecodeResponse([]byte(got), &here))
			drawn = strings.NewReplacer(string(there.ClientID), string(here.ClientID))
			want = drawn.Replace(want)
		}
		require.Equal(t, want, got, "%s %s", path, body)
	}
}

// docs/operate.md names the limits that the code has.
func TestLimitsOfTheOperatePage(t *testing.T) {
	page, err := os.ReadFile("../docs/operate.md")
	require.NoError(t, err)
	_, limits, _ := strings.Cut(string(page), "## Limits")
	limits, stopping, found := strings.Cut(limits, "## Stop a server")
	require.True(t, found)
	p := defaultTimeouts
	for _, want := range []string{
		fmt.Sprintf("| %d, or the limit on open files minus %d if that is less", maxClientConns, filesForItself),
		fmt.Sprintf("| %d more connections can ask `/livez`", reserveConns),
		fmt.Sprintf("| header of a request | %d KiB, %d s |", maxHeaderBytes>>10, p.header/time.Second),
		fmt.Sprintf("| request with body | %d MiB, %d s |", api.Limits{}.WithDefaults().BodyBytes>>20, p.body/time.Second),
		fmt.Sprintf("%d ordinary requests, plus %d to `/admin/…`", maxRequests, maxAdmin),
		fmt.Sprintf("| %d MiB; the first %d KiB of each body do not count", maxBodyBytes>>20, smallBytes>>10),
		fmt.Sprintf("| %d, and at most half of the connections.", maxWatches),
		fmt.Sprintf("| time until the response | %d s | `Timeout` |", New(Config{}).config.RequestTimeout/time.Second),
		fmt.Sprintf("| %d MiB; responses below %d KiB do not count", maxAnswersBytes>>20, smallBytes>>10),
		fmt.Sprintf("| %d s; for a download of the store, %[1]d s for each piece", p.answer/time.Second),
		fmt.Sprintf("| idle time between two requests | %d min |", p.idle/time.Minute),
		fmt.Sprintf("| downloads of the store (`GET /admin/snapshot`) | %d |", maxDownloads),
	} {
		require.Contains(t, limits, want)
	}
	require.Equal(t, 6*time.Second, p.handOver+p.drain+p.finalGrace)
	require.Contains(t, stopping, "six seconds")
}
