package main

import (
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/cmd/raftkv/internal/records"
)

func TestImportFailsAfterAFailedExport(t *testing.T) {
	t.Parallel()
	source := startNode(t).HTTPAddr()
	require.Zero(t, newShell(t, source).runWith(numberedRecords(1001), "import").code)
	g := newGate(t, source)
	expired := answerAt(t, api.PathScan, api.StatusScanExpired, `"Outcome":"not_applied"`)
	g.set(func(w http.ResponseWriter, r request, forward func() (int, []byte)) {
		if r.scan.After == "" {
			pass(w, forward)
		} else {
			expired(w, r, forward)
		}
	})
	from, to := newShell(t, g.URL), newShell(t, startNode(t).HTTPAddr())
	for args, want := range map[string]int{
		"export --no-such-flag":       api.ExitRefused,
		"export a b":                  api.ExitRefused,
		"export -out file":            api.ExitRefused,
		"export --certs missing":      api.ExitRefused,
		"export -w json --prefix a b": api.ExitRefused,
		"export":                      api.ExitUnknown,
		"export --out -":              api.ExitUnknown,
		"export -w json":              api.ExitUnknown,
	} {
		exported := from.run(strings.Fields(args)...)
		require.NotZero(t, exported.code, args)
		require.Equal(t, args != "export -w json", strings.HasSuffix(exported.stdout, records.Incomplete+"\n"), args)
		imported := to.runWith(exported.stdout, "import", "--overwrite")
		require.Equal(t, want, imported.code, args)
		require.Contains(t, imported.stderr, "the export that wrote this input has failed", args)
	}
	from.expect(step{args: "export --out " + from.path("file"), code: api.ExitUnavailable})
	require.NoFileExists(t, from.path("file"))
}
