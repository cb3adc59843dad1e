//go:build long

package internal

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/internal/bugs"
	"raftkv/internal/labs"
)

// checkOutput matches a block in which a chapter quotes the output of raftlab check. The HTML comment
// above the block names the lab, and the patch in the lab's folder "wrong" that has the naive
// solution.
var checkOutput = regexp.MustCompile("(?s)<!-- check (\\S+) (\\S+) -->\n```text\n(.*?)```")

// A chapter asks the reader for the naive version of a function, and quotes the check that it fails.
// The reader must get the same output at that point of the chapter, when the functions of later tasks
// are still empty.
func TestChaptersQuoteWhatTheChecksPrint(t *testing.T) {
	root, err := filepath.Abs("..")
	require.NoError(t, err)
	raftlab := filepath.Join(t.TempDir(), "raftlab.exe")
	out, err := exec.Command("go", "build", "-o", raftlab, "../cmd/raftlab").CombinedOutput()
	require.NoError(t, err, "%s", out)

	for _, chapter := range []string{"08-snapshots.md", "09-reads.md", "10-membership.md"} {
		text := read(t, filepath.Join("../docs/chapters", chapter))
		quotes := checkOutput.FindAllStringSubmatch(text, -1)
		require.GreaterOrEqual(t, len(quotes), 2, chapter)
		for _, m := range quotes {
			part, mistake, transcript := m[1], m[2], m[3]
			t.Run(part+"/"+mistake, func(t *testing.T) {
				before, _, _ := strings.Cut(text, m[0])
				mine := labWithMistake(t, part, mistake, holesAfter(t, part, before))
				for _, call := range strings.Split(transcript, "$ raftlab ")[1:] {
					args, quoted, _ := strings.Cut(call, "\n")
					cmd := exec.Command(raftlab, strings.Fields(args)...)
					cmd.Dir, cmd.Env = mine, append(os.Environ(), "RAFTKV="+root)
					printed, _ := cmd.CombinedOutput() // the check fails, so its exit code is not 0
					require.Regexp(t, linesInOrder(quoted), string(printed), "raftlab %s", args)
				}
			})
		}
	}
}

// holesAfter returns the holes of a lab that no task in the text has asked for.
func holesAfter(t *testing.T, part, text string) (holes []string) {
	tasks := strings.Join(regexp.MustCompile(`(?m)^> \*\*Try .*\n(?:>.*\n)*`).FindAllString(text, -1), "")
	for _, m := range regexp.MustCompile(`(?m)^drop ((?:\w+\.)?(\w+))`).FindAllStringSubmatch(read(t, filepath.Join("labs", part, "cut.txt")), -1) {
		if !strings.Contains(tasks, m[2]+"`") {
			holes = append(holes, m[1])
		}
	}
	return holes
}

// labWithMistake writes our solution with these holes and this mistake, and returns its folder.
func labWithMistake(t *testing.T, part, mistake string, holes []string) string {
	lab, err := labs.Load(part)
	require.NoError(t, err)
	mine := filepath.Join(t.TempDir(), "mine")
	write := func(name string, text []byte) {
		require.NoError(t, os.WriteFile(filepath.Join(mine, name), text, 0o600))
	}
	require.NoError(t, lab.Skeleton(mine, holes))
	if len(holes) == 0 { // Skeleton has cut the usual holes
		for _, file := range lab.Files {
			write(filepath.Join(lab.Dir, file), []byte(read(t, filepath.Join("..", lab.Dir, file))))
		}
	}
	_, patch, _ := strings.Cut(read(t, filepath.Join("labs", part, "wrong", mistake+".txt")), "\n\n")
	change, err := bugs.ParseChange(patch)
	require.NoError(t, err)
	changed, err := change.Apply(mine)
	require.NoError(t, err)
	for name, text := range changed {
		write(name, []byte(text))
	}
	return mine
}

// linesInOrder returns a pattern for output that has the quoted lines, with any others between them.
// In a line, … stands for any text.
func linesInOrder(quoted string) string {
	lines := slices.Collect(strings.Lines(regexp.QuoteMeta(quoted)))
	return "(?m)^" + strings.ReplaceAll(strings.Join(lines, `(?:.*\n)*`), "…", ".*")
}
