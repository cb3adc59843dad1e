//go:build unix

package grade

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

func statOf(t *testing.T, path string) fs.FileInfo {
	t.Helper()
	info, err := os.Stat(path)
	require.NoError(t, err)
	return info
}

func TestNewOutputsFollowTheUmask(t *testing.T) {
	for _, umask := range []fs.FileMode{0o077, 0o002} {
		o := inTempDir(t, false)
		o.HTML, o.JSON, o.Gradescope = "pages", "scope", true
		func() {
			defer syscall.Umask(syscall.Umask(int(umask)))
			record(t, o, 11, "ada")
		}()
		for _, path := range []string{"m.csv", "pages/ada.html", "pages/" + marksFile, "scope/ada.json"} {
			require.Equal(t, 0o666&^umask, statOf(t, path).Mode().Perm(), path)
		}
		require.Equal(t, 0o777&^umask, statOf(t, "pages").Mode().Perm())
	}
}

func TestOutputsAndCopiesKeepTheirMode(t *testing.T) {
	for _, mode := range []fs.FileMode{0o600, 0o660, 0o440} {
		o := inTempDir(t, true)
		record(t, o, 11, "ada")
		typeInto(t, ",11,", ",12,")
		require.NoError(t, os.Chmod(o.CSV, mode))
		require.NoError(t, os.Chmod(o.JSON, mode))

		interrupted, err := OpenBook(o)
		require.NoError(t, err)
		interrupted.Close()
		require.Equal(t, mode|0o200, statOf(t, "m.json.progress").Mode().Perm())

		record(t, o, 22, "ada")
		for _, path := range []string{"m.csv", "m.csv.old", "m.json"} {
			require.Equal(t, mode, statOf(t, path).Mode().Perm(), path)
		}
	}
}

func TestTableKeepsItsOwnerAndGroup(t *testing.T) {
	owner, group := os.Getuid(), os.Getgid()
	if groups, _ := os.Getgroups(); owner == 0 {
		owner, group = 1, 2 // root can choose any
	} else if len(groups) > 0 {
		group = groups[len(groups)-1]
	}
	o := inTempDir(t, false)
	record(t, o, 11, "ada")
	if err := os.Chown(o.CSV, owner, group); err != nil {
		t.Skipf("this system does not let the test change a file's owner: %v", err)
	}
	record(t, o, 22, "ada")
	for _, path := range []string{"m.csv", "m.csv.old"} {
		stat, ok := statOf(t, path).Sys().(*syscall.Stat_t)
		require.True(t, ok)
		require.Equal(t, []int{owner, group}, []int{int(stat.Uid), int(stat.Gid)}, path)
	}
}

// The table is reached through a linked folder and two links, and does not exist at first.
func TestTableStaysBehindItsLink(t *testing.T) {
	o := inTempDir(t, false)
	table, err := filepath.Abs("shared.csv")
	require.NoError(t, err)
	require.NoError(t, os.MkdirAll("term/week1", 0o700))
	require.NoError(t, os.Symlink("term/week1", "now"))
	require.NoError(t, os.Symlink("../latest.csv", "now/m.csv"))
	require.NoError(t, os.Symlink(table, "term/latest.csv"))
	o.CSV = "now/m.csv"

	record(t, o, 11, "ada")
	record(t, o, 22, "ada")
	require.Contains(t, contents(t, table), "ada,part1,22,")
	require.Contains(t, contents(t, "now/m.csv.old"), "ada,part1,11,")
	require.Equal(t, contents(t, table), contents(t, o.CSV))
}

// Only an ordinary user meets the obstacle, because root can create a file in any folder.
func TestLinkIntoAReadOnlyFolder(t *testing.T) {
	o := inTempDir(t, false)
	shared := t.TempDir()
	table := filepath.Join(shared, "all.csv")
	require.NoError(t, os.WriteFile(table, nil, 0o600))
	require.NoError(t, os.Symlink(table, o.CSV))
	require.NoError(t, os.Chmod(shared, 0o500))
	t.Cleanup(func() { require.NoError(t, os.Chmod(shared, 0o700)) })
	record(t, o, 11, "ada")
	require.Contains(t, contents(t, table), "ada,part1,11,")
}

func TestUnusableTableIsReportedBeforeGrading(t *testing.T) {
	t.Chdir(t.TempDir())
	require.NoError(t, os.Symlink("unmounted/m.csv", "link.csv"))
	require.NoError(t, os.Symlink("loop.csv", "loop.csv"))
	for path, want := range map[string]error{"missing/m.csv": fs.ErrNotExist, "link.csv": fs.ErrNotExist, "loop.csv": syscall.ELOOP} {
		_, err := OpenBook(Outputs{Part: "part1", CSV: path})
		require.ErrorIs(t, err, want, path)
	}
}

func TestTableIsNotReplacedWithoutItsCopy(t *testing.T) {
	o := inTempDir(t, false)
	record(t, o, 11, "ada")
	before := contents(t, o.CSV)
	o.CSV = strings.Repeat("m", 253) // ".old" takes the name over the limit of 255 bytes
	require.NoError(t, os.Symlink("m.csv", o.CSV))

	b, err := OpenBook(o)
	require.NoError(t, err)
	defer b.Close()
	var log strings.Builder
	require.ErrorIs(t, b.Write(Class{Part: o.Part, Marks: []Mark{{Login: "ada", Points: 22}}}, &log), syscall.ENAMETOOLONG)
	require.Equal(t, before, contents(t, "m.csv"))
	require.Empty(t, log.String())
}
