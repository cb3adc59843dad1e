package main

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/api"
)

// The gate stands for a slow link: an answer about several keys never arrives, although the
// server has carried out the request.
func TestBulkCommandsContinueWithSingleKeys(t *testing.T) {
	t.Parallel()
	records := numberedRecords(3)
	for name, c := range map[string]struct {
		before string
		step   step
	}{
		"import":  {"", step{args: "import", stdin: records, stdout: "imported 3 keys\n"}},
		"compare": {records, step{args: "import", stdin: records, stdout: "imported 0 keys; 3 existed with the same value\n"}},
		"export":  {records, step{args: "export", stdout: records}},
		"delete":  {records, step{args: "delete --prefix k/", stdout: "deleted 3 keys\n"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			address := startNode(t).HTTPAddr()
			require.Zero(t, newShell(t, address).runWith(c.before, "import").code)
			g := newGate(t, address)
			g.set(func(w http.ResponseWriter, r request, forward func() (int, []byte)) {
				code, body := forward()
				if strings.Count(string(body), `"RespStatus"`) > 2 || strings.Count(string(body), `"Key"`) > 2 {
					<-t.Context().Done()
					return
				}
				pass(w, func() (int, []byte) { return code, body })
			})
			c.step.args += " --timeout 1s"
			newShell(t, g.URL).expect(c.step)
		})
	}
}

func TestStoppedBulkCommandsSayHowToGoOn(t *testing.T) {
	t.Parallel()
	address := startNode(t).HTTPAddr()
	got := newShell(t, address).runWith(numberedRecords(1001)+"{\n", "import")
	require.Regexp(t, `with 1000 keys imported: line 1002: .*; correct that, then repeat`, got.stderr)
	newShell(t, address).expect(step{args: "put z v", stdout: "OK\n"})

	g := newGate(t, address)
	expired := answerAt(t, api.PathScan, api.StatusScanExpired,
		`"Outcome":"not_applied","Error":"it is gone; begin the scan again, or leave At out"`)
	var pages atomic.Int32
	g.set(func(w http.ResponseWriter, r request, forward func() (int, []byte)) {
		if r.path == api.PathScan && pages.Add(1) == 1 {
			pass(w, forward)
			return
		}
		expired(w, r, forward)
	})
	s := newShell(t, g.URL)
	got = s.run("export")
	require.Equal(t, api.ExitUnavailable, got.code)
	require.Contains(t, got.stderr, "incomplete, with only 1000 keys (it is gone); run it again from the beginning")
	require.Contains(t, s.run("export", "-o", s.path("out")).stderr, "was not written")
	require.NoFileExists(t, s.path("out"))
}
