package parts

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"raftkv/internal/userfile"
)

// A reader who looks up a label from a part's comments must not end up in the store's code.
func TestLabelsLeadBackToTheCourse(t *testing.T) {
	pages := readText(t, "../../docs/figure2.md") + readText(t, "../../docs/divergences.md")
	files, err := userfile.Glob("../..", "part[1-8]-*/*.go")
	require.NoError(t, err)
	label := regexp.MustCompile(`\b(ALL|FOL|CAN|LEAD|RV|AE|PV|SNAP|CONF|READ|LEASE|D)-\d+\b`)
	labels := map[string]bool{}
	for _, file := range files {
		if !strings.HasSuffix(file, "_test.go") {
			for _, l := range label.FindAllString(readText(t, file), -1) {
				labels[l] = true
			}
		}
	}
	require.Contains(t, labels, "D-1")
	for l := range labels {
		// The label begins a row or a heading. The match ends in the first link to code after it.
		entry := regexp.MustCompile(`(?ms)^(?:\||###) ` + l + `\b.*?\]\(\.\./([^/]+)/`).FindStringSubmatch(pages)
		if assert.NotNil(t, entry, "no page explains %s", l) {
			assert.Regexp(t, `^part\d-`, entry[1], "the first link of %s", l)
		}
	}
}

func readText(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	require.NoError(t, err)
	return string(text)
}
