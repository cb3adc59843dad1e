//go:build long

package labs

import (
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/internal/bugs"
)

// runRaceTest runs the command of the lab's advice in a student's folder.
func runRaceTest(t *testing.T, l Lab, dir string) (printed string, err error) {
	t.Helper()
	words := strings.Fields("go " + l.RaceArguments())
	cmd := exec.CommandContext(t.Context(), words[0], append(words[1:], "-count=1")...)
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "GOWORK=off", "GOPROXY=off", "GOTOOLCHAIN=local", "GORACE=halt_on_error=1")
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// withRace returns the files that one of a lab's races changes.
func withRace(t *testing.T, l Lab, file string) bugs.Files {
	_, patch, _ := strings.Cut(readFile(t, ".", file), "\n\n")
	change, err := bugs.ParseChange(patch)
	require.NoError(t, err, file)
	changed, err := change.Apply(l.root)
	require.NoError(t, err, file)
	return changed
}

// Each file in a lab's folder races has a title, an empty line, and a [bugs.Change] that misuses the service's lock.
func TestRaceTestsShowMistakes(t *testing.T) {
	for _, part := range []string{"part4", "part5", "part6", "part7"} {
		l := load(t, part)
		files, err := filepath.Glob(part + "/races/*.txt")
		require.NoError(t, err)
		require.NotEmpty(t, files, part)
		for _, file := range files {
			t.Run(part+"/"+filepath.Base(file), func(t *testing.T) {
				changed := withRace(t, l, file)
				dir := solved(t, part)
				for name, text := range changed {
					require.NoError(t, module{name: []byte(text)}.write(dir))
				}
				printed, err := runRaceTest(t, l, dir)
				require.Error(t, err, printed)
				require.Regexp(t, "DATA RACE|concurrent map", printed)
			})
		}
	}
}

// ownField gives the service a field of the student's.
var ownField = []partEdit{
	{"part4-kvservice/kvservice/kvservice.go", "\tds         *DataStore\n", "\tds         *DataStore\n\tseen map[string]int\n"},
	{"part4-kvservice/kvservice/kvservice.go", "\tkvs.ctx, kvs.quit =", "\tkvs.seen = map[string]int{}\n\tkvs.ctx, kvs.quit ="},
	{"part4-kvservice/kvservice/kvservice.go", "\tswitch cmd.Kind {", "\tkvs.seen[cmd.Key]++\n\tswitch cmd.Kind {"},
}

// A student's names, fields and tests must not keep the race test from passing, in lab 4 or after a carry.
func TestRaceTestsPassOnCarriedCode(t *testing.T) {
	dir := solved(t, "part4")
	applyEdits(t, dir, ownField)
	require.NoError(t, module{
		"part4-kvservice/kvservice/mine.go":      []byte("package kvservice\n\nconst debug, clients = false, 1\n\ntype raceTestPeerRaft int\n"),
		"part4-kvservice/kvservice/mine_test.go": []byte("package kvservice\n\ntype fakeRaft struct{}\n"),
	}.write(dir))
	for _, part := range []string{"part4", "part5", "part6", "part7"} {
		l := load(t, part)
		if part != "part4" {
			var notes []string
			dir, notes = carry(t, part, dir)
			require.NotRegexp(t, `_test\.go`, notes)
			finish(t, l, dir, "")
		}
		require.Equal(t, readFile(t, l.root, path.Join(l.Dir, raceTest)), readFile(t, dir, path.Join(l.Dir, raceTest)))
		printed, err := runRaceTest(t, l, dir)
		require.NoError(t, err, "%s: %s", part, printed)
	}
}
