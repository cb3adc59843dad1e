package labs

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func load(t *testing.T, part string) Lab {
	l, err := Load(part)
	require.NoError(t, err)
	return l
}

func TestOtherCuts(t *testing.T) {
	l := load(t, "part2")
	m, _, err := l.skeleton([]string{"handleAppendEntries", "newLog"})
	require.NoError(t, err)
	require.Contains(t, string(m["part2-commands/replication.go"]), `panic("write me: Check the leader's request, store its entries, update commitIndex and reply (AE-1 to AE-5, §5.3).")`)
	require.Contains(t, string(m["part2-commands/log.go"]), `panic("write me: newLog")`)
	require.Contains(t, string(m["part2-commands/election.go"]), "cm.currentTerm++")
	require.Contains(t, string(m["README.md"]), "- `newLog` in log.go\n")
	require.NotContains(t, string(m["README.md"]), "points", "they are for the usual holes")
	m, _, err = l.skeleton(nil)
	require.NoError(t, err)
	require.Contains(t, string(m["README.md"]), "- `handleAppendEntries` in replication.go: up to here, 14 points\n")
	_, _, err = l.skeleton([]string{"handleSnapshots"})
	require.ErrorContains(t, err, "no function handleSnapshots")
}

func TestReadmeNamesOptionalHoles(t *testing.T) {
	m, _, err := load(t, "part3").skeleton(nil)
	require.NoError(t, err)
	require.Contains(t, string(m["README.md"]), "- `log.firstOfTerm` in log.go (optional: ")
	require.Contains(t, string(m["README.md"]), "- `log.lastOfTerm` in log.go (optional: ")
}

// A submission can use only what cannot open a file or start a program.
func TestImports(t *testing.T) {
	l := Lab{Dir: "part4", Allowed: []string{"fmt", "net/http.Server"}}
	for text, why := range map[string]string{
		"import \"fmt\"\nfunc f() { fmt.Println() }":   "",
		"import \"net/http\"\nvar s http.Server":       "",
		"import \"net/http\"\nvar d = http.Dir(\"/\")": "part4/f.go:3:9: you cannot use net/http.Dir here; you can use fmt, net/http.Server",
		"import h \"net/http\"\nvar d = h.Dir(\"/\")":  "you cannot use net/http here",
		"import . \"net/http\"\nvar d = Dir(\"/\")":    "you cannot use net/http here",
		"import \"os\"": "part4/f.go:2:8: you cannot use os here",
		"import _ \"unsafe\"\n//go:linkname exit os.Exit": "unsafe",
		"import \"C\"":                          "C here",
		"//line other.go:1\nimport \"os/exec\"": "part4/f.go:3:8: you cannot use os/exec",
		"import \"log\"":                        "you cannot use log here; use fmt.Printf instead",
		"func f( {}":                            "part4/f.go:2",
	} {
		err := l.checkImports("f.go", []byte("package raft\n"+text+"\n"))
		if why == "" {
			require.NoError(t, err, text)
		} else {
			require.ErrorContains(t, err, why, text)
		}
	}
}

func TestEveryLabAcceptsIterAndJSONv2(t *testing.T) {
	for _, part := range Parts() {
		require.NoError(t, load(t, part).checkImports("f.go", []byte(`package raft; import ("iter"; "encoding/json/v2")`)), part)
	}
}

// The table is in a part's README, which the lab's folder lacks. Only parts 1 to 5 have a post.
func TestReadmeLeadsToTheTableOfDifferences(t *testing.T) {
	for i, part := range Parts() {
		l := load(t, part)
		require.Equal(t, i < 5, strings.Contains(l.instructions(), l.Dir+"/README.md"), part)
	}
}
