package gotool

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOldestIsTheVersionOfOurModule(t *testing.T) {
	goMod, err := os.ReadFile("../../go.mod")
	require.NoError(t, err)
	require.Regexp(t, `(?m)^go `+oldest+`\s`, string(goMod))
}

func TestWithoutGoTheErrorSaysWhatToInstall(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	_, err := Find(t.Context())
	require.ErrorIs(t, err, ErrSetup)
	require.ErrorContains(t, err, "not on the PATH; install Go 1.27.0 or later")
}

func TestAStudentsModuleCannotChooseTheToolchain(t *testing.T) {
	t.Setenv("GOTOOLCHAIN", "auto")
	t.Setenv("GOPROXY", "off")
	toolchain, err := Find(t.Context())
	require.NoError(t, err)
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "go.mod"), []byte("module theirs\n\ngo 1.22\n\ntoolchain go1.99.0\n"), 0o600))
	out, err := toolchain.Command(t.Context(), dir, "env", "GOVERSION").CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.Contains(t, string(out), toolchain.Language)
}

func TestACommandKeepsTheUsersFlagsAndNeedsNoGit(t *testing.T) {
	t.Setenv("GOFLAGS", "-trimpath -buildvcs=auto")
	toolchain, err := Find(t.Context())
	require.NoError(t, err)
	out, err := toolchain.Command(t.Context(), t.TempDir(), "env", "GOFLAGS").Output()
	require.NoError(t, err)
	require.Equal(t, "-trimpath -buildvcs=auto -buildvcs=false\n", string(out))
}

func TestACommandDropsCoverageFlags(t *testing.T) {
	const flags = `-cover '-ldflags=-s -cover' --coverpkg=./... "-coverprofile=my files/c.out" '-covermode=set' -trimpath -test.coverprofile=c.out`
	settings := filepath.Join(t.TempDir(), "env") // the file that go env -w writes
	require.NoError(t, os.WriteFile(settings, []byte("GOFLAGS="+flags+"\n"), 0o600))
	t.Setenv("GOENV", settings)
	for _, variable := range []string{flags, ""} {
		t.Setenv("GOFLAGS", variable)
		toolchain, err := Find(t.Context())
		require.NoError(t, err)
		out, err := toolchain.Command(t.Context(), t.TempDir(), "env", "GOFLAGS").Output()
		require.NoError(t, err)
		require.Equal(t, "'-ldflags=-s -cover' -trimpath -buildvcs=false\n", string(out))
	}
}

func TestACommandBuildsForThisMachine(t *testing.T) {
	t.Setenv("GOOS", "js")
	t.Setenv("GOARCH", "wasm")
	toolchain, err := Find(t.Context())
	require.NoError(t, err)
	out, err := toolchain.Command(t.Context(), t.TempDir(), "env", "GOOS", "GOARCH", "GOHOSTOS", "GOHOSTARCH").Output()
	require.NoError(t, err)
	values := strings.Fields(string(out))
	require.Equal(t, values[2:], values[:2])
}

func TestRunRemovesTheWorkFolder(t *testing.T) {
	tmp := t.TempDir()
	t.Setenv("GOTMPDIR", tmp)
	toolchain, err := Find(t.Context())
	require.NoError(t, err)
	var out strings.Builder
	cmd := toolchain.Command(t.Context(), ".", "build", "-work", "unsafe") // with -work it leaves the folder, as if killed
	cmd.Stderr = &out
	require.NoError(t, toolchain.Run(cmd, (*exec.Cmd).Run))
	require.Contains(t, out.String(), "WORK="+tmp)
	left, err := os.ReadDir(tmp)
	require.NoError(t, err)
	require.Empty(t, left)
}

func TestAProgramThatMayNotRunNamesTheTemporaryFolder(t *testing.T) {
	require.ErrorContains(t, ExplainStart(&os.PathError{Op: "fork/exec", Err: os.ErrPermission}), "set TMPDIR")
	require.Equal(t, os.ErrNotExist, ExplainStart(os.ErrNotExist))
}
