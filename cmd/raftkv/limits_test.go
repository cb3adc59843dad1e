package main

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/api"
)

// The gate simulates a server with other limits: it reports them in /status, and accepts every write.
func TestLimitsAreThoseOfTheServers(t *testing.T) {
	t.Parallel()
	told := regexp.MustCompile(`"Limits":\{[^}]*\},`)
	longKey, large := strings.Repeat("k", 2000), strings.Repeat("x", defaultLimits.BodyBytes+1)
	for name, test := range map[string]struct {
		limits string
		code   int
	}{
		"default": {"$0", api.ExitRefused},
		"higher":  {`"Limits":{"KeyBytes":2000,"ValueBytes":9000000,"BodyBytes":9000000},`, api.ExitOK},
	} {
		g := newGate(t, startNode(t).HTTPAddr())
		var writes atomic.Int64
		g.set(func(w http.ResponseWriter, r request, forward func() (int, []byte)) {
			if isChange(r) {
				writes.Add(1)
				fmt.Fprint(w, `{"RespStatus":"OK","Outcome":"applied"}`)
				return
			}
			pass(w, func() (int, []byte) {
				code, answer := forward()
				return code, told.ReplaceAll(answer, []byte(test.limits))
			})
		})
		s := newShell(t, g.URL)
		for args, stdin := range map[string]string{
			"delete " + longKey: "",
			"append k -":        large[:defaultLimits.ValueBytes+1],
			"put k -":           large,
			"txn":               `[{"Delete":{"Key":"` + longKey + `"}}]`,
		} {
			got := s.runWith(stdin, append(strings.Fields(args), "--timeout", "1m")...)
			require.Equal(t, test.code, got.code, "%s, %.10s: %s", name, args, got.stderr)
		}
		if name == "higher" {
			writes.Store(0)
			s.expect(step{args: "delete k" + longKey, code: api.ExitRefused, stderr: "the limit is 2000"})
		}
		require.Zero(t, writes.Load(), name)
	}
}

// The input is below the size limit, but its JSON encoding in the request is above the limit.
func TestRequestThatGrowsInJSONIsNotSent(t *testing.T) {
	t.Parallel()
	s := newShell(t, startNode(t).HTTPAddr())
	zeros := base64.StdEncoding.EncodeToString(bytes.Repeat([]byte{0}, 800<<10))
	txn := fmt.Sprintf(`[{"Put":{"Key":"a","Value":%q,"Encoding":"base64"}},{"Put":{"Key":"b","Value":%[1]q,"Encoding":"base64"}}]`, zeros)
	s.expect(step{args: "txn", stdin: txn, code: api.ExitRefused, stderr: "nothing was sent"})
	require.NoFileExists(t, s.path(sessionName))
}

func TestLargeWriteWithoutAServer(t *testing.T) {
	t.Parallel()
	g := newGate(t, "")
	g.set(func(w http.ResponseWriter, _ request, _ func() (int, []byte)) { cut(w) })
	s := newShell(t, g.URL)
	s.expect(step{args: "delete --timeout 50ms " + strings.Repeat("k", 2000), code: api.ExitUnavailable, stderr: "default limits"})
	require.NoFileExists(t, s.path(sessionName))
}
