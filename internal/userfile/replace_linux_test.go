package userfile

import (
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

// inOwnProcess runs the current test in a new process, so that the test can change the limits of that process. It
// reports whether this is the new process. That process must obey permissions, so root starts it as the user nobody.
func inOwnProcess(t *testing.T) bool {
	t.Helper()
	const marker = "USERFILE_TEST_IN_OWN_PROCESS"
	if os.Getenv(marker) != "" {
		return true
	}
	cmd := exec.CommandContext(t.Context(), "/proc/self/exe", "-test.run=^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), marker+"=yes")
	if os.Getuid() == 0 {
		const nobody = 65534
		cmd.Env, cmd.Dir = append(cmd.Env, "TMPDIR=/tmp", "GOTMPDIR="), "/"
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: nobody, Gid: nobody}}
	}
	out, err := cmd.CombinedOutput()
	if cmd.Process == nil {
		t.Skipf("this system does not let the test start the process: %v", err)
	}
	require.NoError(t, err, "%s", out)
	return false
}

// withSizeLimit calls do while no file can be written beyond a size, as if the disk were full.
func withSizeLimit(t *testing.T, size uint64, do func() error) error {
	t.Helper()
	var usual syscall.Rlimit
	require.NoError(t, syscall.Getrlimit(syscall.RLIMIT_FSIZE, &usual))
	require.NoError(t, syscall.Setrlimit(syscall.RLIMIT_FSIZE, &syscall.Rlimit{Cur: size, Max: usual.Max}))
	defer func() { require.NoError(t, syscall.Setrlimit(syscall.RLIMIT_FSIZE, &usual)) }()
	return do()
}

func TestAFailedWriteThroughALinkLosesNothing(t *testing.T) {
	if !inOwnProcess(t) {
		return
	}
	const typed = "login,oral\nada,good\n"
	own, shared, temporary := t.TempDir(), t.TempDir(), t.TempDir()
	t.Setenv("TMPDIR", temporary)
	table := filepath.Join(shared, "all.csv")
	links := []string{filepath.Join(own, "m.csv"), filepath.Join(shared, "latest.csv")}
	require.NoError(t, os.WriteFile(table, nil, 0o600))
	for _, link := range links {
		require.NoError(t, os.Symlink(table, link))
	}
	require.NoError(t, os.Chmod(shared, 0o500))
	t.Cleanup(func() { require.NoError(t, os.Chmod(shared, 0o700)) })

	for _, link := range links {
		require.NoError(t, os.WriteFile(table, []byte(typed), 0o600))
		replace := func(text string) error {
			return Replace(link, func(w io.Writer) error {
				_, err := io.WriteString(w, text)
				return err
			})
		}
		for _, size := range []uint64{10, 50} { // no room for the copy; no room for the new table
			err := withSizeLimit(t, size, func() error { return replace(strings.Repeat("x", 100)) })
			require.ErrorIs(t, err, syscall.EFBIG)
			require.Equal(t, typed, contents(t, table))
		}
		require.ErrorIs(t, Replace(link, func(io.Writer) error { return io.ErrShortWrite }), io.ErrShortWrite)
		require.Equal(t, typed, contents(t, table))

		require.NoError(t, replace("login\n"))
		require.Equal(t, "login\n", contents(t, table))
		require.NoFileExists(t, link+".old")
		left, err := os.ReadDir(temporary)
		require.NoError(t, err)
		require.Empty(t, left)
	}

	nothing := func(io.Writer) error { return nil }
	require.NoError(t, os.Chmod(table, 0o200))
	require.ErrorIs(t, Replace(links[0], nothing), fs.ErrPermission, "a table that cannot be read cannot be copied")
	missing := filepath.Join(own, "new.csv")
	require.NoError(t, os.Symlink(filepath.Join(shared, "new.csv"), missing))
	require.ErrorIs(t, Replace(missing, nothing), fs.ErrPermission)
}

func TestAnUnchangedTableNeedsNoCopy(t *testing.T) {
	t.Chdir(t.TempDir())
	require.NoError(t, os.WriteFile("m.csv", []byte("whole"), 0o600))
	_, err := ReplaceAndKeep("m.csv", []byte("whole"), func(io.Writer) error { return syscall.ENOSPC })
	require.ErrorIs(t, err, syscall.ENOSPC)
	require.Equal(t, "whole", contents(t, "m.csv"))
	require.NoFileExists(t, "m.csv.old")
}

func TestTheCopyOfADamagedTableStays(t *testing.T) {
	t.Chdir(t.TempDir())
	require.NoError(t, os.WriteFile("m.csv", []byte("half"), 0o600))
	old, err := keepCopy("m.csv", "m.csv", []byte("whole"))
	require.NoError(t, err)
	require.ErrorContains(t, afterFailure(syscall.ENOSPC, "m.csv", old, []byte("whole")), "the previous contents are in m.csv.old")
	require.Equal(t, "whole", contents(t, old))
}
