package internal

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// madeByCommand finds the file or folder that a command of a page makes. It skips placeholders
// such as FILE, and paths that begin with a slash or a dot.
var madeByCommand = regexp.MustCompile(`(?:\s(?:-o|--out|--data|--dir|--certs|--csv|--json|--html)[ =]` +
	`|snapshot save |raftlab grade |\$ (?:cp -R|mv) \S+ |\s>>?)(?:\./)?([a-z][\w./$-]*)`)

// madeByDefault lists the files that commands create under a default name, which no page passes as an
// argument.
var madeByDefault = []string{
	"certs/ca.key", "certs/ca.crt", "any/folder/ca.key", // raftkv cert
	".raftkv-session",
	"seed-1.json", "seed-1.txt", // raftlab shrink
	"part3-server1.data", "part8-membership/serve/part8-server4.data.tmp", // the programs of the parts
	"starter", "autograder.zip",
	"dist/SHA256SUMS",
	"raftkv", "raftkv.exe", "raftlab", // go build
}

// Git must ignore the files that the pages' commands create. Otherwise `git add -A` would add private
// keys and students' marks, and --version would report the next build as dirty.
func TestGitIgnoresWhatPagesMake(t *testing.T) {
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip("needs git")
	}
	madeBy := map[string]string{}
	require.NoError(t, walkProject(t, func(page string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(page) != ".md" {
			return err
		}
		for _, m := range madeByCommand.FindAllStringSubmatch(read(t, page), -1) {
			madeBy[m[1]] = page
		}
		return nil
	}))
	require.Contains(t, madeBy, "store.snap", "the pattern finds the commands")
	for _, name := range madeByDefault {
		madeBy[name] = "a default"
	}

	// Use a new repository, so that the user's own ignore rules do not affect the result.
	clone := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(clone, ".gitignore"), []byte(read(t, "../.gitignore")), 0o600))
	require.NoError(t, exec.Command("git", "init", "--quiet", "--template=", clone).Run())
	check := exec.Command("git", "-C", clone, "-c", "core.excludesFile=", "check-ignore")
	for name := range madeBy {
		check.Args = append(check.Args, name)
	}
	out, err := check.Output()
	require.NoError(t, err)
	ignored := strings.Fields(string(out))
	for name, page := range madeBy {
		assert.True(t, slices.Contains(ignored, name), "add %s to .gitignore; it comes from %s", name, page)
	}
}
