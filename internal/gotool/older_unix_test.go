//go:build unix

package gotool

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// installGo puts a script on the PATH that answers as an older go command does.
func installGo(t *testing.T, script string) {
	t.Helper()
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "go"), []byte("#!/bin/sh\n"+script), 0o700))
	t.Setenv("PATH", dir)
}

func TestAnOlderGoSwitchesToAToolchainThatFits(t *testing.T) {
	fitting, err := Find(t.Context())
	require.NoError(t, err)
	installGo(t, `[ "$GOTOOLCHAIN" != local ] && [ -f go.mod ] || exit 1
GOTOOLCHAIN=local exec "$FITTING/bin/go" "$@"`)
	t.Setenv("FITTING", fitting.Root)
	t.Setenv("GOTOOLCHAIN", "auto")

	toolchain, err := Find(t.Context())
	require.NoError(t, err)
	out, err := toolchain.Command(t.Context(), t.TempDir(), "version").CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.Contains(t, string(out), fitting.Language)
}

func TestAnOlderGoThatCannotSwitchGetsAdvice(t *testing.T) {
	for reason, script := range map[string]string{
		"the go command is go1.19.8": `printf 'go1.19.8\n/usr/lib/go\n'`,
		"toolchain not available":    `echo "go: download go1.27.0: toolchain not available" >&2; exit 1`,
	} {
		installGo(t, script)
		_, err := Find(t.Context())
		require.ErrorIs(t, err, ErrSetup)
		require.ErrorContains(t, err, reason)
		require.ErrorContains(t, err, "install Go 1.27.0 or later from https://go.dev/dl")
	}
}
