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
