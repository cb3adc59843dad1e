// Package recipes runs the recipes of docs/recipes.md against a cluster, for the tests of the engines.
package recipes

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Run runs the examples of package kvclient, and the payment service, on an empty cluster with these
// addresses.
func Run(t *testing.T, addresses ...string) {
	t.Helper()
	test := exec.CommandContext(t.Context(), "go", "test", "-count=1", "-timeout=2m", "-v", "-run=^Example|TestRefusals", "./kvclient", "./examples/payments")
	test.Dir = "../../.."
	test.Env = append(test.Environ(), "EXAMPLE_ENDPOINTS="+strings.Join(addresses, ","))
	out, err := test.CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.Contains(t, string(out), "--- PASS: Example_lock")
	require.Contains(t, string(out), "--- PASS: TestRefusals")
}
