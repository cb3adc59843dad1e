package bugs

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"

	"raftkv/internal/gotool"
)

// ours is a module that does not compile. So a go command that succeeds has read the other files.
var ours = fstest.MapFS{
	"go.mod":    {Data: []byte("module ours\n\ngo 1.26\n")},
	"go.sum":    {},
	"a/a.go":    {Data: []byte("package a\n\nvar _ = missing\n")},
	"a/more.go": {Data: []byte("package a\n\nvar _ = alsoMissing\n")},
}

var theirs = Files{"a/a.go": "package a\n", "a/more.go": ""}

func writeOurs(t *testing.T) string {
	t.Helper()
	root := t.TempDir()
	require.NoError(t, os.CopyFS(root, ours))
	return root
}

func TestGoReadsTheFilesInPlaceOfOurs(t *testing.T) {
	root := writeOurs(t)
	out, err := theirs.Go(t.Context(), root, "build", "./a")
	require.NoError(t, err, out)

	wrong := Files{"a/a.go": "package a\n\nvar _ = typo\n", "a/more.go": ""}
	out, err = wrong.Go(t.Context(), root, "build", "./a")
	require.NotErrorIs(t, err, gotool.ErrSetup, "this fault is in the code")
	require.Contains(t, wrong.Named(out), "\na/a.go:3:9: undefined: typo")
}

// The go command runs in a copy of the module, so it recognises no path of the overlay.
func TestAnIgnoredOverlayIsAFaultOfTheSetUp(t *testing.T) {
	root, elsewhere := writeOurs(t), writeOurs(t)
	for _, name := range []string{"a.go", "more.go"} { // this copy would compile
		require.NoError(t, os.WriteFile(filepath.Join(elsewhere, "a", name), []byte("package a\n"), 0o600))
	}
	_, err := theirs.GoWith(t.Context(), func(cmd *exec.Cmd) error {
		cmd.Dir = elsewhere
		return cmd.Run()
	}, root, "build", "./a")
	require.ErrorIs(t, err, gotool.ErrSetup)
	require.ErrorContains(t, err, "does not use the overlay")
}

func TestAVendorFlagNeedsNoVendorFolder(t *testing.T) {
	root := writeOurs(t)
	// With a requirement, the go command compares go.mod with vendor/modules.txt.
	require.NoError(t, os.CopyFS(root, fstest.MapFS{"other/go.mod": {Data: []byte("module other\n")}}))
	require.NoError(t, os.WriteFile(filepath.Join(root, "go.mod"), []byte("module ours\n\ngo 1.26\n\nrequire other v0.0.0\n\nreplace other => ./other\n"), 0o600))
	t.Setenv("GOFLAGS", "-mod=vendor")
	out, err := theirs.Go(t.Context(), root, "build", "./a")
	require.NoError(t, err, out)
}

func TestAGoCommandThatCannotStartIsNotBlamedOnTheOverlay(t *testing.T) {
	root := writeOurs(t)
	_, err := theirs.GoWith(t.Context(), func(*exec.Cmd) error { return os.ErrPermission }, root, "build", "./a")
	require.ErrorIs(t, err, gotool.ErrSetup)
	require.ErrorContains(t, err, "fails for the sources in "+root+", so nothing was compiled (go list: permission denied")
}
