package sim

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// doc.go names a test for each decision that the simulator leaves out. Each must exist.
func TestNamedTestsExist(t *testing.T) {
	doc, err := os.ReadFile("doc.go")
	require.NoError(t, err)
	rows := regexp.MustCompile(`(?m)^//\t +(\S+)((?: +Test\w+)+)`).FindAllStringSubmatch(string(doc), -1)
	require.NotEmpty(t, rows)
	for _, row := range rows {
		files, err := filepath.Glob(filepath.Join("..", "..", row[1], "*_test.go"))
		require.NoError(t, err)
		var code strings.Builder
		for _, file := range files {
			text, err := os.ReadFile(file)
			require.NoError(t, err)
			code.Write(text)
		}
		for name := range strings.FieldsSeq(row[2]) {
			if !strings.Contains(code.String(), "\nfunc "+name+"(") {
				t.Errorf("%s has no %s", row[1], name)
			}
		}
	}
}
