package anyraft

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// breakFile puts text before the first function of a Go file.
func breakFile(t *testing.T, name, text string) {
	t.Helper()
	old, err := os.ReadFile(name)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(name, []byte(strings.Replace(string(old), "\nfunc ", "\n"+text+"\nfunc ", 1)), 0o600))
}

const missingBrace = "func open() {\n\tif true {\n}"

func TestASyntaxErrorDoesNotHideAService(t *testing.T) {
	for mistake, text := range map[string]string{
		"missing brace":     missingBrace,
		"extra brace":       "func closed() {\n}\n}",
		"unclosed comment":  "/*",
		"unclosed string":   "var s = `",
		"over ten mistakes": strings.Repeat("func () (\n", 12),
	} {
		for _, file := range []string{"kv/kv.go", "web/web.go", "webclient/webclient.go"} {
			var dir string
			if file == "kv/kv.go" {
				dir = ours(t)
				require.NoError(t, os.RemoveAll(filepath.Join(dir, "kv1")))
			} else {
				dir = postsOnly(t)
			}
			breakFile(t, filepath.Join(dir, file), text)
			service := chosen(t, dir).Service
			require.NotNil(t, service, "%s in %s", mistake, file)
			_, _, err := service.sources()
			require.ErrorContains(t, err, filepath.Base(file)+":", mistake)
		}
	}
}

func TestAnUntestedServiceIsNamed(t *testing.T) {
	both := t.TempDir()
	course, backup := filepath.Join(both, "course", "kvraft"), filepath.Join(both, "course-backup", "kvraft")
	for _, service := range []string{course, backup} {
		dir := ours(t)
		require.NoError(t, os.RemoveAll(filepath.Join(dir, "kv1")))
		require.NoError(t, os.Rename(filepath.Join(dir, "kv"), filepath.Join(dir, "kvraft")))
		require.NoError(t, os.Rename(dir, filepath.Dir(service)))
	}
	expect := func(tested, named string) {
		t.Helper()
		c := chosen(t, both)
		require.Len(t, c.Others, 1)
		require.Equal(t, named, c.Others[0].ServiceDir)
		require.Equal(t, tested, c.Service.ServiceDir)
	}
	expect(backup, course)
	breakFile(t, filepath.Join(backup, "kv.go"), missingBrace)
	expect(course, backup)
	require.Empty(t, chosen(t, course).Others)
}

// brokenCopy copies a folder, and gives one file of the copy a syntax error that hides its functions.
func brokenCopy(t *testing.T, from, to, file string) {
	t.Helper()
	require.NoError(t, os.CopyFS(to, os.DirFS(from)))
	breakFile(t, filepath.Join(to, file), missingBrace)
}

func TestABrokenCopyDoesNotReplaceWhatWorks(t *testing.T) {
	t.Run("service of the posts", func(t *testing.T) {
		dir := postsOnly(t)
		brokenCopy(t, filepath.Join(dir, "web"), filepath.Join(dir, "web-old"), "web.go")
		c := chosen(t, dir)
		require.Equal(t, filepath.Join(dir, "web"), c.Service.ServiceDir)
		require.Len(t, c.Others, 1)
	})
	t.Run("client of the posts", func(t *testing.T) {
		dir := postsOnly(t)
		brokenCopy(t, filepath.Join(dir, "webclient"), filepath.Join(dir, "oldclient"), "webclient.go")
		require.Equal(t, "Connect in "+filepath.Join(dir, "webclient", "webclient.go"), chosen(t, dir, "web").Service.Client)
	})
	t.Run("Raft below a service", func(t *testing.T) {
		dir := ours(t)
		for _, folder := range []string{"posts", "kv1"} {
			require.NoError(t, os.RemoveAll(filepath.Join(dir, folder)))
		}
		both := t.TempDir()
		require.NoError(t, os.CopyFS(filepath.Join(both, "old"), os.DirFS(dir)))
		breakFile(t, filepath.Join(both, "old", "lab", "lab.go"), "/*")
		require.NoError(t, os.RemoveAll(filepath.Join(dir, "kv")))
		require.NoError(t, os.Rename(dir, filepath.Join(both, "new")))
		require.Equal(t, filepath.Join(both, "new", "lab"), chosen(t, both).Raft.Dir)
	})
}
