package viewer

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestNoticesCoverTheWasmFiles(t *testing.T) {
	data, err := repository.notices(t.Context())
	if err != nil && strings.HasPrefix(err.Error(), "Go ") {
		t.Skipf("this installation of Go has moved its licence: %v", err)
	}
	require.NoError(t, err)
	text := string(data)
	ours, err := os.ReadFile("../../LICENSE")
	require.NoError(t, err)
	require.Contains(t, text, string(ours))
	require.Regexp(t, `(?s)=\nGo go1\..*--- LICENSE\n\nCopyright [^\n]*The Go Authors.*Redistributions in binary form`, text)
	require.NotContains(t, text, "spf13/cobra", "only the commands link it")

	modules, err := repository.goForWasm(t.Context(), "list", "-deps", "-f", "{{with .Module}}{{if not .Main}}{{.Path}} {{.Version}}\n{{end}}{{end}}", wasmProgram)
	require.NoError(t, err)
	for module := range strings.Lines(string(modules)) {
		require.Contains(t, text, "=\n"+module)
	}
}
