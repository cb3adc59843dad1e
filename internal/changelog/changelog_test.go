package changelog

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

const (
	header   = "# Changelog\n\n| release | commit |\n| --- | --- |\n"
	newest   = "| 1.10 | the newest |\n"
	finished = "| 1.9.1 | `1a2b3c4` |\n| 1.9 | `5d6e7f80` |\n"
	table    = header + newest + finished
)

func TestFinishedReleasesAreListedInOrder(t *testing.T) {
	for name, text := range map[string]string{
		"plain":                 table,
		"CRLF":                  strings.ReplaceAll(table+"\n## 1.10\n", "\n", "\r\n"),
		"padded cells":          strings.ReplaceAll(table, " |", "   | "),
		"no final newline":      strings.TrimSpace(table),
		"another table follows": table + "\n| flag | default |\n",
	} {
		releases, err := parse(text)
		assert.NoError(t, err, name)
		assert.Equal(t, []Release{{"1.9.1", "1a2b3c4"}, {"1.9", "5d6e7f80"}}, releases, name)
	}
}

func TestAMistakeInTheTableIsAnError(t *testing.T) {
	for _, mistake := range []struct{ name, text, want string }{
		{"no table", "# Changelog\n", "no finished release"},
		{"only the newest", header + newest, "no finished release"},
		{"two are the newest", header + "| 1.11 | the newest |\n" + newest + finished, `"| 1.10 | the newest |" needs`},
		{"no backquotes", table + "| 1.8 | 9a8b7c6 |\n", `"| 1.8 | 9a8b7c6 |" needs`},
		{"short commit", table + "| 1.8 | `9a8b` |\n", "needs a release number and a commit"},
		{"repeated commit", table + "| 1.8 | `1a2b3c4` |\n", "same number or commit"},
		{"repeated number", table + "| 1.9 | `9a8b7c6` |\n", "same number or commit"},
	} {
		_, err := parse(mistake.text)
		assert.ErrorContains(t, err, mistake.want, mistake.name)
	}
}
