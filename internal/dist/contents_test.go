package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"raftkv/internal/kv/release"
)

// This tests only the current system, because other systems need modules that the quick tests do not
// download. The long test covers all systems.
func TestDocumentsForThisSystem(t *testing.T) {
	checkDocuments(t, system{runtime.GOOS, runtime.GOARCH})
}

func checkDocuments(t *testing.T, s system) {
	t.Chdir("../..")
	goroot, err := s.goCommand("env", "GOROOT")
	require.NoError(t, err)
	goLicence, err := os.ReadFile(filepath.Join(strings.TrimSpace(string(goroot)), "LICENSE"))
	if err != nil {
		t.Skipf("this installation of Go has moved its licence: %v", err)
	}
	files, err := documents(s, "1a2b3c4")
	require.NoError(t, err)
	texts := map[string]string{}
	for _, f := range files {
		texts[f.name] = string(f.data)
	}

	assert.Equal(t, "raftkv-"+release.Number+"-"+s.goos+"-"+s.goarch, s.folder())
	assert.Contains(t, texts["README.md"], "# raftkv "+release.Number+" ")
	assert.Contains(t, texts["README.md"], "1a2b3c4")
	links := regexp.MustCompile(`\]\(([^):]+)\)`).FindAllStringSubmatch(texts["README.md"], -1)
	assert.Len(t, links, len(files)-1, "a link to each other document")
	for _, link := range links {
		assert.NotEmpty(t, texts[link[1]], "the README links to %s", link[1])
	}

	out, err := s.goCommand("list", "-buildvcs=false", "-deps", "-f", "{{with .Module}}{{if not .Main}}{{.Path}} {{.Version}}\n{{end}}{{end}}", "./cmd/raftkv", "./cmd/raftlab")
	require.NoError(t, err)
	require.Contains(t, string(out), "github.com/spf13/cobra")
	for module := range strings.Lines(string(out)) {
		assert.True(t, strings.Contains(texts["NOTICES.txt"], "=\n"+module), "no notice for %s", module)
	}
	_, first, _ := strings.Cut(texts["NOTICES.txt"], "--- LICENSE\n\n")
	assert.True(t, strings.HasPrefix(first, string(goLicence)), "Go's licence comes first")
}

func writeFiles(t *testing.T, texts map[string]string) (root string) {
	root = t.TempDir()
	for name, text := range texts {
		require.NoError(t, os.MkdirAll(filepath.Join(root, filepath.Dir(name)), 0o700))
		require.NoError(t, os.WriteFile(filepath.Join(root, name), []byte(text), 0o600))
	}
	return root
}

func TestPrivateKeyAmongTheSourcesIsRefused(t *testing.T) {
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip("needs git")
	}
	t.Chdir(writeFiles(t, map[string]string{
		"go.mod": "module m\n\ngo 1.26\n", ".gitignore": "*.key\n", "docs/a.md": "", "certs/ca.key": "",
		"m.go": "package m\n\nimport \"embed\"\n\n//go:embed docs\nvar Sources embed.FS\n",
	}))
	t.Setenv("GOWORK", "off") // the user's workspace does not have this module
	require.NoError(t, exec.Command("git", "init", "--quiet").Run())
	require.NoError(t, refuseIgnoredSources(), "certs is not embedded")
	require.NoError(t, os.Rename("certs", "docs/certs"))
	require.ErrorContains(t, refuseIgnoredSources(), "docs/certs/ca.key")
}
