package viewer

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestNoticesCoverTheWasmFiles(t *testing.T) {
	data, err := repository.notices(t.Context())
	require.NoError(t, err)
	text := string(data)
	if strings.Contains(text, "This file is incomplete: Go ") {
		t.Skip("this installation of Go has moved its licence")
	}
	ours, err := os.ReadFile("../../LICENSE")
	require.NoError(t, err)
	require.Contains(t, text, string(ours))
	require.Regexp(t, `(?s)=\nGo go1\..*--- LICENSE\n\nCopyright [^\n]*The Go Authors.*Redistributions in binary form`, text)
	require.NotContains(t, text, "spf13/cobra", "only the commands link it")

	modules, err := repository.goForWasm(t.Context(), nil, "list", "-deps", "-f", "{{with .Module}}{{if not .Main}}{{.Path}} {{.Version}}\n{{end}}{{end}}", wasmProgram)
	require.NoError(t, err)
	for module := range strings.Lines(string(modules)) {
		require.Contains(t, text, "=\n"+module)
	}
}

func TestSiteIsWrittenIfGoHasMovedItsLicence(t *testing.T) {
	goroot := t.TempDir()
	text, err := siteNotices("ours\n", func(args ...string) ([]byte, error) {
		if args[0] == "env" {
			return []byte("go1.26.0\n" + goroot), nil
		}
		return nil, nil
	})
	require.NoError(t, err)
	require.Contains(t, string(text), "ours\n\nThis file is incomplete: Go go1.26.0 has no licence file")
}
