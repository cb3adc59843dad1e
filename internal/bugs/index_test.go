package bugs

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// group is a heading of docs/zoo/README.md, with the areas whose bugs are listed under it.
type group struct {
	heading string
	chapter string // its file; "" for a topic of the store
	areas   []string
}

var groups = []group{
	{"Chapter 2: leader election", "02-elections.md", []string{"elections", "votes", "terms"}},
	{"Chapter 3: log replication", "03-commands.md", []string{"log", "replication", "commit"}},
	{"Chapter 4: persistence", "04-persistence.md", []string{"persistence"}},
	{"Chapter 5: a key/value service", "05-a-key-value-service.md", []string{"service", "waiters"}},
	{"Chapter 7: exactly once", "07-exactly-once.md", []string{"sessions", "client"}},
	{"Chapter 8: snapshots", "08-snapshots.md", []string{"snapshots"}},
	{"Chapter 9: reads, pre-vote and the quorum check", "09-reads.md", []string{"reads", "leadership"}},
	{"Chapter 10: membership changes", "10-membership.md", []string{"membership"}},
	{"Chapter 11: leadership transfer", "11-leadership-transfer.md", []string{"transfer"}},
	{"Chapter 12: transactions, TTLs and watches", "12-a-transfer-and-a-lock.md", []string{"transactions", "lifetimes", "watches"}},
	{"The store: files on the disk", "", []string{"disk"}},
	{"The store: the server's loop and its connections", "", []string{"server", "transport"}},
	{"The store: limits of memory and sessions", "", []string{"room"}},
}

// TestTable compares the tables of docs/zoo/README.md with the bugs. Each bug must be listed in one
// of the tables.
func TestTable(t *testing.T) {
	root, bugs := readBugs(t)
	var areas []string
	var tables strings.Builder
	for _, g := range groups {
		areas = append(areas, g.areas...)
		tables.WriteString(g.markdown(bugs))
	}
	for _, b := range bugs {
		require.True(t, slices.Contains(areas, b.Area),
			"%s has the area %q, which no heading of the zoo lists; use one of %v, or add it to the groups in index_test.go", b.Page(), b.Area, areas)
	}
	requireWritten(t, root, "README.md", "<!-- bugs -->\n", tables.String())
}

func (g group) markdown(bugs []Bug) string {
	var own []Bug
	for _, area := range g.areas {
		own = append(own, slices.DeleteFunc(slices.Clone(bugs), func(b Bug) bool { return b.Area != area })...)
	}
	read := ""
	if g.chapter != "" {
		read = fmt.Sprintf("Read [the chapter](../chapters/%s) first.\n\n", g.chapter)
	}
	return fmt.Sprintf("\n### %s\n\n%s%s\n", g.heading, read, markdownTable(own))
}

// markdownTable returns the bugs as one table in Markdown.
func markdownTable(bugs []Bug) string {
	var b strings.Builder
	b.WriteString("| bug | area | what the code does wrong | what breaks | found by |\n|---|---|---|---|---|\n")
	for _, bug := range bugs {
		breaks := bug.Property
		if bug.Harmless {
			breaks = "nothing: " + breaks
		}
		fmt.Fprintf(&b, "| [%s](%s.md) | %s | %s | %s | %s |\n", bug.Name, bug.Name, bug.Area, bug.Title, breaks, bug.Layer())
	}
	return b.String()
}
