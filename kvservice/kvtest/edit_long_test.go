//go:build long

package kvtest_test

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// docs/testing.md tells the reader how to break TestEachOrderCountsOnce. This test makes that edit.
func TestTheEditOnTheTestingPageCountsAnOrderTwice(t *testing.T) {
	page, err := os.ReadFile("../../docs/testing.md")
	require.NoError(t, err)
	advice := regexp.MustCompile("To see it fail, replace\\s+the idempotency key, `([^`]+)`, with `([^`]+)`").FindSubmatch(page)
	require.NotNil(t, advice, "the page describes no edit")
	example, err := filepath.Abs("readme_long_test.go")
	require.NoError(t, err)
	source, err := os.ReadFile(example)
	require.NoError(t, err)
	require.Contains(t, string(source), string(advice[1]))

	edited := strings.Replace(string(source), string(advice[1]), string(advice[2]), 1)
	dir := t.TempDir()
	replacement, overlay := filepath.Join(dir, "edited.go"), filepath.Join(dir, "overlay.json")
	require.NoError(t, os.WriteFile(replacement, []byte(edited), 0o600))
	mapping, err := json.Marshal(map[string]map[string]string{"Replace": {example: replacement}})
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(overlay, mapping, 0o600))

	out, err := exec.CommandContext(t.Context(), "go", "test", "-overlay", overlay, "-timeout", "5m", example).CombinedOutput()
	require.Error(t, err)
	require.Regexp(t, `5 orders were counted as "([6-9]|\d\d+)"`, string(out))
}
