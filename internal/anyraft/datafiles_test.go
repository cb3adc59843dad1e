package anyraft

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestWhichDataFilesAreCopied(t *testing.T) {
	dir := ours(t, "// Raft is one server.", "//go:embed \"a b.txt\" all:pages\nvar files embed.FS\nvar names = `named.json huge.json .env`\n//", `"ours/core"`, `"embed"; "ours/core"`)
	large := strings.Repeat("x", smallBytes+1)
	require.NoError(t, writeFiles(dir, map[string]string{
		"lab/a b.txt": large, "lab/pages/.deep/page": large, "lab/node1.conf": "small", "lab/logs/": "", "lab/old.log": large, "lab/wire": large, "lab/unused.c": "",
		"elsewhere/named.json": large, "elsewhere/other.json": "small", "core/huge.json": "", ".env": "top", "lab/.hidden": "small",
	}))
	require.NoError(t, os.Truncate(filepath.Join(dir, "core", "huge.json"), namedBytes+1))
	r, err := Find(filepath.Join(dir, "lab"))
	require.NoError(t, err)
	files, _, err := r.sources()
	require.NoError(t, err)
	for name, copied := range map[string]bool{
		"lab/a b.txt": true, "lab/pages/.deep/page": true, "lab/node1.conf": true, "lab/logs/": true, "elsewhere/named.json": true, ".env": true,
		"lab/old.log": false, "lab/wire": false, "lab/unused.c": false, "elsewhere/other.json": false, "core/huge.json": false, "lab/.hidden": false,
	} {
		_, ok := files[name]
		require.Equal(t, copied, ok, name)
	}

	work, err := (&Program{raft: r}).newWorkDir(t.TempDir())
	require.NoError(t, err)
	for _, name := range []string{"node1.conf", "../elsewhere/named.json", "elsewhere/named.json", "../.env", ".env"} {
		require.FileExists(t, filepath.Join(work, name))
	}
	require.DirExists(t, filepath.Join(work, "logs"))
}
