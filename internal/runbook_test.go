package internal

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

// Operators keep the alert rules that they have installed, so the runbook must keep every section
// that the rules of a release link to. When a new alert links to another section, add it here.
func TestRunbookKeepsTheAnchorsOfReleasedAlerts(t *testing.T) {
	firstCitedIn := map[string]string{
		"a-disk-is-full":                   "0.1",
		"a-disk-is-slow-or-hangs":          "0.1",
		"a-server-does-not-answer":         "0.1",
		"a-server-is-behind":               "0.1",
		"a-server-is-cut-off":              "0.1",
		"clients-get-busy":                 "0.1",
		"clients-get-sessionexpired":       "0.1",
		"clients-get-unknown":              "0.1",
		"leadership-moves-again-and-again": "0.1",
		"no-leader":                        "0.1",
		"the-session-table-is-full":        "0.1",
		"writes-are-slow":                  "0.1",
		"the-leader-changes-often":         "0.2",
		"the-memory-is-full":               "0.3",
		"a-server-will-not-start":          "0.4",
	}
	sections := anchors(read(t, "../docs/runbook.md"))
	for anchor, release := range firstCitedIn {
		assert.Contains(t, sections, anchor, "the alerts of release %s link to docs/runbook.md#%s", release, anchor)
	}
}
