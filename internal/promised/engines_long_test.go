//go:build long

package promised

import (
	"cmp"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/internal/kv/promise"
)

var flagInHelp = regexp.MustCompile(`(?m)^  --(\S+)( \S+)?`)

// kindOfPlaceholder translates the placeholders of the help into the kinds of value that engines.txt lists.
var kindOfPlaceholder = map[string]string{
	" N": " uint", " DURATION": " duration", " FORMAT": " format", " LEVEL": " level", " NAME,...": " value",
	" ADDR": " string", " ADDR,...": " string", " HTTPADDR": " string", " ID=ADDR,...": " string",
	" DIR": " string", " NAME": " string", " PREFIX": " string", " SIZE": " string",
}

func TestPromisedEngines(t *testing.T) {
	modules, err := filepath.Glob("../../engines/*/go.mod")
	require.NoError(t, err)
	var lines []string
	for _, module := range modules {
		lines = append(lines, exportedNames(t, filepath.Dir(module), "./...")...)
	}
	const programs = "../../engines/store"
	for _, p := range goList(t, programs, "-find", "./...") {
		if name := path.Base(p.ImportPath); p.Name == "main" && strings.HasPrefix(name, "raftkv-") {
			cmd := exec.Command("go", "run", p.ImportPath, "serve", "--help")
			cmd.Dir, cmd.Env = programs, append(os.Environ(), "GOWORK=off")
			help, err := cmd.CombinedOutput()
			require.NoError(t, err, string(help))
			for _, m := range flagInHelp.FindAllStringSubmatch(string(help), -1) {
				lines = append(lines, strings.TrimSuffix(name+" serve --"+m[1]+":"+cmp.Or(kindOfPlaceholder[m[2]], m[2]), ":"))
			}
		}
	}
	promise.Keep(t, "engines.txt", lines)
}
