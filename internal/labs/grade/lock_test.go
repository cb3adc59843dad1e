package grade

import (
	"os"
	"runtime"
	"testing"

	"github.com/gofrs/flock"
	"github.com/stretchr/testify/require"
)

func TestASecondRunOnAnOutputIsRefused(t *testing.T) {
	t.Chdir(t.TempDir())
	first, err := OpenBook(Outputs{Part: "part1", CSV: "m.csv", JSON: "m.json", HTML: "pages"})
	require.NoError(t, err)
	defer first.Close()
	require.NoError(t, first.Add(Mark{Login: "ada"}))
	others := []Outputs{{CSV: "m.csv"}, {CSV: "new.csv", JSON: "./m.json"}, {HTML: "pages/"}, {JSON: "pages", Gradescope: true}}
	if runtime.GOOS != "windows" { // there, an ordinary user cannot create a link
		require.NoError(t, os.Symlink("m.csv", "link.csv"))
		others = append(others, Outputs{CSV: "link.csv"})
	}
	for _, o := range others {
		o.Part = "part1"
		_, err := OpenBook(o)
		require.ErrorContains(t, err, "another raftlab grade is writing", o)
	}
	require.Contains(t, contents(t, "m.json.progress"), "ada")
	record(t, Outputs{Part: "part2", CSV: "new.csv", JSON: "both", Gradescope: true, HTML: "./both"}, 11, "bob")

	first.Close()
	record(t, Outputs{Part: "part1", CSV: "m.csv", JSON: "m.json"}, 11, "bob")
	require.Regexp(t, `(?s)ada.*bob`, contents(t, "m.json"))
	require.Subset(t, []string{"both", "link.csv", "m.csv", "m.json", "new.csv", "pages"}, namesIn(t, "."))
}

func TestALockFileThatACrashHasLeftIsNoObstacle(t *testing.T) {
	o := inTempDir(t, false)
	require.NoError(t, os.WriteFile(".m.csv.lock", nil, 0o600))
	record(t, o, 11, "ada")
	require.Equal(t, []string{"m.csv"}, namesIn(t, "."))
}

func TestALockOnARemovedFileDoesNotCount(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Windows does not remove an open file")
	}
	t.Chdir(t.TempDir())
	lock := flock.New("lock")
	require.NoError(t, lock.Lock())
	defer lock.Close()
	require.True(t, isInPlace(lock))
	require.NoError(t, os.Remove("lock"))
	require.False(t, isInPlace(lock))
	require.NoError(t, os.WriteFile("lock", nil, 0o600))
	require.False(t, isInPlace(lock))
}
