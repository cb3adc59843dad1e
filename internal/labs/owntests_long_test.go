//go:build long

package labs

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// carryFiles adds files to the package of lab 1, and carries it into lab 2. It checks that exactly the files in excluded
// are excluded, each with its error.
func carryFiles(t *testing.T, from string, files, excluded map[string]string) (dir string) {
	t.Helper()
	for name, text := range files {
		require.NoError(t, module{"part1-election/" + name: []byte(text)}.write(from))
	}
	dir, notes := carry(t, "part2", from)
	for name, text := range files {
		if message, ok := excluded[name]; ok {
			text = "//go:build ignore\n\n" + text
			assert.Contains(t, strings.Join(notes, "\n"), name+" does not compile in this lab ("+message)
		}
		assert.Equal(t, text, readFile(t, dir, "part2-commands/"+name))
	}
	return dir
}

// Lab 2 declares Index, and so does package strings.
func TestCarryExcludesATestWhoseDotImportCollides(t *testing.T) {
	files := map[string]string{"dot_test.go": "package raft\n\nimport . \"strings\"\n\nvar _ = ToUpper(\"a\")\n"}
	dir := carryFiles(t, solved(t, "part1"), files, map[string]string{"dot_test.go": "undefined: ToUpper"})
	goIn(t, dir, "vet", "./part2-commands")
}

func TestCarryTellsALostNameFromAPackageThatIsNotDownloadedYet(t *testing.T) {
	const imports = "package raft\n\nimport \"example.invalid/go-helper\"\n\n"
	files := map[string]string{
		"outside_test.go": "package raft_test\n\nfunc helper() {}\n", // another package, so good_test.go cannot mean it
		"good_test.go":    imports + "var _ = helper.A\n",
		"needs_test.go":   imports + "var _ = helper.A(shared.B)\n",
		"shared_test.go":  "package raft\n\nvar shared struct{ B int }\n\nvar _ = gone()\n",
	}
	excluded := map[string]string{"shared_test.go": "undefined: gone", "needs_test.go": "undefined: shared"}
	carryFiles(t, withMissingModules(t, "example.invalid/go-helper"), files, excluded)
}
