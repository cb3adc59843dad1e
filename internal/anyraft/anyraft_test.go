package anyraft

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/internal/userfile"
)

// ours copies the Rafts in testdata to a temporary folder, and returns that folder. replace has pairs
// of an old and a new text, which are replaced in all Go files.
func ours(t *testing.T, replace ...string) string {
	t.Helper()
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, os.DirFS("testdata")))
	require.NoError(t, os.Rename(filepath.Join(dir, "go.mod.txt"), filepath.Join(dir, "go.mod")))
	files, err := userfile.Glob(dir, "*/*.go")
	require.NoError(t, err)
	for _, name := range files {
		text, err := os.ReadFile(name)
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(name, []byte(strings.NewReplacer(replace...).Replace(string(text))), 0o600))
	}
	return dir
}

// behindLink returns a symbolic link to a folder. If the user can make none, as on Windows, it returns the folder.
func behindLink(t *testing.T, dir string) string {
	t.Helper()
	link := filepath.Join(t.TempDir(), "link")
	if os.Symlink(dir, link) != nil || !sameFolder(link, dir) {
		return dir
	}
	return link
}

func built(t *testing.T, dir ...string) *Program {
	t.Helper()
	r, err := Find(filepath.Join(dir...))
	require.NoError(t, err)
	p, err := r.Build(t.Context())
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, p.Close()) })
	return p
}

// outcomes tests a Raft of testdata. planted names a bug or an unusual but legal behaviour that the
// Raft then has; see testdata/core.
func outcomes(t *testing.T, p *Program, planted string, o Options) (all []Outcome) {
	t.Helper()
	t.Setenv("PLANTED", planted)
	require.NoError(t, p.Test(t.Context(), o, func(o Outcome) { all = append(all, o) }))
	return all
}

// firstBad returns the first outcome that is a failure or a limit.
func firstBad(all []Outcome) Outcome {
	for _, o := range all {
		if o.Status == Fail || o.Status == Limit {
			return o
		}
	}
	return Outcome{Status: OK}
}

func TestFind(t *testing.T) {
	dir := ours(t)
	for folder, style := range map[string]Style{"lab": Lab, "posts": Posts} {
		r, err := Find(filepath.Join(dir, folder))
		require.NoError(t, err)
		require.Equal(t, style, r.Style)
	}
	_, err := Find(dir)
	require.ErrorContains(t, err, "has 2 Rafts; name one")
	_, err = Find(filepath.Join("..", "..", "part1-election"))
	require.ErrorContains(t, err, "use raftlab check")
}

// Messages name the user's files by the path that the user has typed.
func TestFindKeepsTheTypedPath(t *testing.T) {
	dir := behindLink(t, ours(t))
	r, err := Find(filepath.Join(dir, "lab"))
	require.NoError(t, err)
	require.Equal(t, []string{dir, "lab"}, []string{r.root, r.below(r.pkg.dir)})
	r, err = FindService(dir)
	require.NoError(t, err)
	require.Equal(t, []string{dir, filepath.Join(dir, "lab"), filepath.Join(dir, "kv")}, []string{r.root, r.Dir, r.serviceDir})

	// No path through a link into the middle of a module leads to the module's top.
	r, err = FindService(behindLink(t, filepath.Join(dir, "kv")))
	require.NoError(t, err)
	require.True(t, sameFolder(dir, r.root))
	require.Equal(t, []string{"lab", "kv"}, []string{r.below(r.pkg.dir), r.serviceFolder()})

	dir = behindLink(t, ours(t, "func Make(", "func Make(("))
	_, err = Find(filepath.Join(dir, "lab"))
	require.ErrorContains(t, err, filepath.Join(dir, "lab", "lab.go")+":")
}

func TestOnlyTheServiceOfThePosts(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, writeFiles(dir, map[string]string{
		"kvservice/kvservice.go": "package kvservice\nimport \"mine/part3/raft\"\ntype KVService struct{ rs *raft.Server }\nfunc (kvs *KVService) ServeHTTP(port int) {}\n",
	}))
	_, err := Find(dir)
	require.ErrorContains(t, err, "from mine/part3/raft.\nTo test that service, raftlab needs that Raft in the service's module")
	_, err = Find(filepath.Join("..", "..", "part4-kvservice"))
	require.ErrorContains(t, err, "use raftlab check")
}

// The copy has no tester, so it needs no other module. Each line keeps its number.
func TestCopy(t *testing.T) {
	r, err := Find(filepath.Join(ours(t), "lab"))
	require.NoError(t, err)
	files, outside, err := r.sources()
	require.NoError(t, err)
	require.False(t, outside)
	require.NotContains(t, files, "lab/tester.go")
	original, err := os.ReadFile(filepath.Join("testdata", "core", "core.go"))
	require.NoError(t, err)
	edits := strings.NewReplacer(`"sync"`, `sync "`+drivePath+`/locks"`, "time.Now", "raftlab_time.Now",
		"\npackage core", "\npackage core; import raftlab_time \""+drivePath+`"`)
	require.Equal(t, edits.Replace(string(original))+"\nvar _ time.Time\n", files["core/core.go"])
}
