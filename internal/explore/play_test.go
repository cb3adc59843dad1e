package explore

import (
	"bytes"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var updatePlay = flag.Bool("update-play", false, "write what the scripts of testdata/play print")

// playScript returns what a script prints.
func playScript(t *testing.T, part, script string) (string, error) {
	t.Helper()
	var out bytes.Buffer
	err := Play("part="+part, &out, strings.NewReader(script), true)
	return out.String(), err
}

func readScript(t *testing.T, part string) string {
	t.Helper()
	script, err := os.ReadFile(filepath.Join("testdata", "play", part+".txt"))
	require.NoError(t, err)
	return string(script)
}

// What a player sees. If you change it, run this test with -update-play and read
// the new files before you commit them.
func TestPlay(t *testing.T) {
	for _, p := range parts {
		t.Run(p.name, func(t *testing.T) {
			got, err := playScript(t, p.name, readScript(t, p.name))
			require.NoError(t, err)
			golden := filepath.Join("testdata", "play", p.name+".golden")
			if *updatePlay {
				require.NoError(t, os.WriteFile(golden, []byte(got), 0o644))
			}
			want, err := os.ReadFile(golden)
			require.NoError(t, err)
			require.Equal(t, strings.ReplaceAll(string(want), "\r\n", "\n"), got)
		})
	}
}

// putScript returns a script that puts the keys k0, k1 and so on.
func putScript(keys int) string {
	var script strings.Builder
	script.WriteString("leader\n")
	for i := range keys {
		fmt.Fprintf(&script, "put k%d v\nrun 100ms\n", i)
	}
	return script.String()
}

func TestPlayShowsOnlyTheEndOfALongLog(t *testing.T) {
	got, err := playScript(t, "part4", putScript(mostShown+2))
	require.NoError(t, err)
	_, last, _ := strings.CutLast(got, "part4, seed 1")
	require.Regexp(t, `  22 keys +entries up to 3, 1:put k2 v, .*, 1:put k21 v\n`, last)
}

func BenchmarkPlayScript(b *testing.B) {
	for _, keys := range []int{100, 1000} {
		script := putScript(keys)
		b.Run(fmt.Sprint(keys), func(b *testing.B) {
			for b.Loop() {
				require.NoError(b, Play("part=part5", io.Discard, strings.NewReader(script), true))
			}
		})
	}
}

// back undoes any line, and what comes after is as if the line had never been.
func TestPlayBack(t *testing.T) {
	last := func(script string) string {
		got, err := playScript(t, "part3", script)
		require.NoError(t, err)
		screens := strings.Split(got, "part3, seed 1")
		return screens[len(screens)-1]
	}
	want := last("leader\nsubmit x=1\nnext 5\n")
	for _, line := range []string{"", "second", "crash 1", "cut 1-2", "submit x=2", "isolate 3", "run 10ms"} {
		require.Equal(t, want, last("leader\n"+line+"\nback\nsubmit x=1\nnext 5\n"), line)
	}
}

// What cannot be done is said, and changes nothing.
func TestPlayRefuses(t *testing.T) {
	for line, says := range map[string]string{
		"crash 9":      "crash 2: the servers are 1 to 3",
		"crash":        "crash 2: the servers are 1 to 3",
		"cut 1":        "the servers are 1 to 3",
		"cut 1-4":      "the servers are 1 to 3",
		"run fast":     "run 300ms: a duration up to 1m",
		"next x":       "next 5: a number up to 10000",
		"submit":       "a command without blanks",
		"submit x=1":   "there is no leader",
		"back":         "this is the beginning",
		"fly":          `"fly"? help lists what there is`,
		"put x 1":      `"put"? help lists what there is`,
		"submit a b c": "a command without blanks",
	} {
		p := parts[2]
		g := newGame(p, 1, 3)
		require.ErrorContains(t, g.do(line), says)
		require.Empty(t, g.lines, line)
		require.Contains(t, g.said, says)
	}
	g := newGame(parts[4], 1, 3)
	for _, line := range []string{"submit x", "put x", "Z put x 1", "A", "lose Z", "get x y"} {
		require.Error(t, g.do(line), line)
	}
	require.NoError(t, g.do("put x 1"))
	require.ErrorContains(t, g.do("get x"), "still waits")
	require.NoError(t, g.do("B get x"))
}
