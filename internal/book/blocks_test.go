package book

import (
	"regexp"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func render(t *testing.T, markdown string) string {
	t.Helper()
	b, err := New(fstest.MapFS{"README.md": {Data: []byte(markdown)}, "docs/README.md": {}}, Options{})
	require.NoError(t, err)
	return string(b.documents["README.md"].Body)
}

// Each task is followed by its solution, and the whole solution is folded away.
func TestChaptersFoldEachSolution(t *testing.T) {
	name := regexp.MustCompile(`<code>([\w.]+)</code>`)
	fold := regexp.MustCompile(`(?s)<details.*?</details>`)
	tasks := 0
	for address, d := range realChapters(t).documents {
		for _, section := range strings.Split(string(d.Body), "<h2 ") {
			for _, text := range strings.Split(section, "<blockquote>\n<p><strong>Try it first")[1:] {
				tasks++
				asked, after, _ := strings.Cut(text, "</blockquote>\n")
				assert.True(t, strings.HasPrefix(after, `<details class="solution">`), "%s: no folded solution follows the task %q", address, plain(asked))
				for _, m := range name.FindAllStringSubmatch(asked, -1) {
					assert.NotContains(t, fold.ReplaceAllString(after, ""), ".go#"+m[1]+"<", "%s: a solution stands open", address)
				}
			}
		}
	}
	require.Greater(t, tasks, 60)
}

func TestCommandsAreCopiedWithoutPromptAndOutput(t *testing.T) {
	for markdown, want := range map[string]string{
		"    $ put a \"<\"\n    OK\n    $ get a\n    <":         "data-copy=\"put a &#34;&lt;&#34;\nget a\">",
		"    $ f() {\n    >     g\n    > }\n    out\n    > out": "data-copy=\"f() {\n    g\n}\">",
		"```sh\n$ serve \\\n  --id 1\nready\n```":               "data-copy=\"serve \\\n  --id 1\">",
		"```sh\necho $ a\n```":                                  `<pre tabindex="0"><code>`,
		"```text\nonly output\n```":                             `data-copy=""`,
	} {
		require.Contains(t, render(t, markdown), want)
	}
}

func TestFlagsInRunningTextStayWhole(t *testing.T) {
	assert.Contains(t, render(t, "Run `go-on --base-port 1 -v`."), `<code>go-on <span class="flag">--base-port</span> 1 <span class="flag">-v</span></code>`)
	assert.Contains(t, render(t, "[`--out`](#a)"), `<span class="flag">--out</span>`)
	assert.NotContains(t, render(t, "    run --out"), "flag")
}
