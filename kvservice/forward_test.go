package kvservice

import (
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"raftkv/api"
)

// Servers of two releases run side by side during an upgrade. So what they forward, and what they
// reply, must stay as it is in testdata/forwarded.txt. Never change a line of that file.
func TestForwardedLinesStayTheSame(t *testing.T) {
	want, err := os.ReadFile("testdata/forwarded.txt")
	require.NoError(t, err)
	synctest.Test(t, func(t *testing.T) {
		leader, _ := newInstant(t, nil)
		s, r := serve(t)
		s.follow(r, 2, 2)
		var got strings.Builder
		r.call = func(payload []byte) ([]byte, error) {
			reply := leader.HandleForwarded(t.Context(), 2, payload)
			fmt.Fprintf(&got, "> %q\n< %q\n", payload, reply)
			return reply, nil
		}
		for _, q := range []struct{ method, path, key, body string }{
			{"POST", api.PathPut, "", putX1},
			{"POST", api.PathPut + "/", "", putX1},
			{"POST", api.PathAppend, `"a key"`, `{"Key":"x","Value":"2"}`},
			{"POST", api.PathAppend, `"a key"`, `{"Key":"x","Value":"2"}`},
			{"POST", api.PathCAS, "", `{"Key":"x","CompareValue":"12","Value":"3"}`},
			{"POST", api.PathGet, "", `{"Key":"x","Consistency":"log"}`},
			{"POST", api.PathGet, "", `{"Key":"x"}`},
			{"POST", api.PathScan, "", `{"Prefix":"","Consistency":"lease"}`},
			{"POST", api.PathBatch, "", `{"Operations":[{"Get":{"Key":"x"}}]}`},
			{"POST", api.PathDelete, "", `{"Key":"x"}`},
			{"POST", api.PathDelete, "", `no JSON`},
			{"POST", api.PathSession, "k", `{}`},
			{"POST", api.PathSessionClose, "", `{"ClientID":"a"}`},
			{"GET", api.PathAdminMembers, "", ``},
			{"POST", api.PathAdminMembers, "", `{"Expected":0,"Remove":[3],"RequireLiveMajority":false}`},
			{"POST", api.PathAdminTransfer, "", `{"To":1}`},
			{"POST", api.PathAdminHash, "", `{}`},
		} {
			req, err := http.NewRequestWithContext(t.Context(), q.method, q.path, strings.NewReader(q.body))
			require.NoError(t, err)
			req.Header.Set("Content-Type", "application/json")
			req.Header.Set(api.HeaderRequestID, "r7")
			if q.key != "" {
				req.Header.Set(api.HeaderIdempotencyKey, q.key)
			}
			ask(s, req)
		}
		require.Equal(t, string(want), got.String())
	})
}
