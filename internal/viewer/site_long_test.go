//go:build long

package viewer

import (
	"html"
	"net/url"
	"path"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// Every link of the site leads to an existing page and anchor, every file.go#Name is a link, and
// nothing is loaded from elsewhere.
func TestSiteHasNoDeadEnds(t *testing.T) {
	site, err := repository.book(t.Context())
	require.NoError(t, err)
	files, err := site.Files()
	require.NoError(t, err)
	assert.Empty(t, site.Missing)
	assert.Contains(t, string(files["NOTICES.txt"]), "The Go Authors")
	link := regexp.MustCompile(`<(\w+) [^>]*?(?:href|src)="([^"]+)"`)
	unlinked := regexp.MustCompile(`(?:[^>]|<(?:p|li|td|em)>)(?:<code>|quoted"><p>)([\w./-]+\.go#[\w.]+)<`)
	for name, data := range files {
		if path.Ext(name) != ".html" {
			continue
		}
		for _, m := range unlinked.FindAllStringSubmatch(string(data), -1) {
			assert.True(t, strings.HasPrefix(m[1], "mine/"), "%s: %s is no link", name, m[1])
		}
		for _, m := range link.FindAllStringSubmatch(string(data), -1) {
			address, err := url.Parse(html.UnescapeString(m[2]))
			require.NoError(t, err, name)
			if address.Scheme != "" {
				assert.True(t, m[1] == "a" || address.Scheme == "data", "%s loads %s", name, address)
				continue
			}
			target := name
			if address.Path != "" {
				target = path.Join(path.Dir(name), address.Path)
			}
			if target != "explore/index.html" {
				page, there := files[target]
				there = there && (address.Fragment == "" || strings.Contains(string(page), ` id="`+address.Fragment+`"`))
				assert.True(t, there, "%s: %s leads nowhere", name, address)
			}
		}
	}
}
