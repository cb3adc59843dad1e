//go:build long

package node_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// These tests follow the sections "Run it, and kill it" of the chapters.

// awaitChapter waits until each line that the chapter's section quotes has been printed, answered or saved.
// Numbers and values can differ. If typed is not empty, it types that line into all terminals meanwhile.
// The lines of kvlog do not count, because its calls are in functions that the reader writes.
func (c *cluster) awaitChapter(typed string) {
	c.t.Helper()
	number := []string{"02", "03", "04", "05", "07", "08", "09", "10"}[c.part-1]
	chapters, err := filepath.Glob("../../docs/chapters/" + number + "-*.md")
	require.NoError(c.t, err)
	text, err := os.ReadFile(chapters[0])
	require.NoError(c.t, err)
	_, section, found := strings.Cut(string(text), "## Run it, and kill it")
	require.True(c.t, found)

	command := regexp.MustCompile(`^(go run|(\$ )?curl) `)
	kvlog := regexp.MustCompile(`\[kv \d+\].*`)
	varies := regexp.MustCompile(`[0-9a-f]{8} \{|\d+( \d+)*\b|true|false|Value":"\w*"`)
	for line := range strings.Lines(section) {
		quoted, isQuote := strings.CutPrefix(strings.TrimRight(line, "\r\n"), "    ")
		if !isQuote || command.MatchString(quoted) {
			continue
		}
		c.await("the chapter's line "+quoted, func() bool {
			seen := c.responses
			for _, p := range c.launched {
				seen += kvlog.ReplaceAllString(p.String(), "")
			}
			for id, p := range c.servers {
				data, _ := os.ReadFile(c.dataFile(id)) // parts 1 and 2 have no file
				seen += string(data)
				_, err := fmt.Fprintln(p.input, typed)
				require.NoError(c.t, err)
			}
			return strings.Contains(varies.ReplaceAllString(seen, "_"), varies.ReplaceAllString(quoted, "_"))
		})
	}
}

func TestSystemPart1ElectsAnotherLeader(t *testing.T) {
	c := newCluster(t, 1)
	c.start(1, 2, 3)
	old, oldTerm := c.leader()
	c.kill(old)
	c.await("a leader in a later term", func() bool { _, term := c.leader(); return term > oldTerm })
	c.start(old)
	c.awaitOutput("follower in term", old)
	c.awaitChapter("")
}

func TestSystemCommandsSurviveTheLeader(t *testing.T) {
	for _, part := range []int{2, 3} {
		t.Run(fmt.Sprint("part", part), func(t *testing.T) {
			c := newCluster(t, part)
			c.start(1, 2, 3)
			old := c.typeUntil("hello", `: "hello"`)
			c.awaitOutput(`: "hello"`, 1, 2, 3)
			c.kill(old)
			c.typeUntil("world", `: "world"`)
			c.start(old)
			c.awaitOutput("follower in term", old)
			if part == 2 {
				// The server has lost its log. It catches up only if it still led when it was
				// killed, and on a busy machine that is not certain.
				c.awaitChapter("")
				return
			}
			c.awaitOutput(`: "world"`, old)
			c.kill(1, 2, 3)
			c.start(1, 2, 3)
			c.awaitOutput(`: "hello"`, 1, 2, 3)
			c.awaitOutput(`: "world"`, 1, 2, 3)
			c.awaitChapter("")
		})
	}
}

func TestSystemPart4AppendsARetryTwice(t *testing.T) {
	c := newCluster(t, 4)
	c.start(1, 2, 3)
	const request = `{"Key":"x","Value":"foo"}`
	require.Contains(t, c.post("/append", request), `"OK"`)
	old, _ := c.leader()
	c.kill(old)
	require.Contains(t, c.post("/append", request), `"OK"`)
	c.start(old)
	c.kill(1, 2, 3)
	c.start(1, 2, 3)
	c.typeUntil("get x", `"Value":"foofoo`) // on a busy machine, post itself can retry too
	c.awaitChapter("append y 1")
}

// notAppendedAgain matches the two correct responses to a retry. If the retry arrives before the new
// leader has applied the original request, it gets the original's result. Otherwise it is reported as
// a duplicate.
const notAppendedAgain = `"DuplicateRequest"|"OK","KeyFound":false`

func TestSystemRetryIsAppendedOnce(t *testing.T) {
	for part := 5; part <= 8; part++ {
		t.Run(fmt.Sprint("part", part), func(t *testing.T) {
			c := newCluster(t, part)
			c.start(1, 2, 3)
			const request = `{"Key":"x","Value":"foo","ClientID":1,"RequestID":1}`
			c.post("/append", request)
			old, _ := c.leader()
			c.kill(old)
			require.Regexp(t, notAppendedAgain, c.post("/append", request))

			// From part 6 on, the old leader misses so many entries that it needs a snapshot.
			for id := 1; id <= 10; id++ {
				c.post("/append", fmt.Sprintf(`{"Key":"y","Value":"%d","ClientID":2,"RequestID":%d}`, id%10, id))
			}
			c.start(old)
			if part >= 6 {
				c.awaitOutput("goes on from a snapshot", old)
			}

			c.kill(1, 2, 3)
			c.start(1, 2, 3)
			require.Regexp(t, notAppendedAgain, c.post("/append", request))
			c.typeUntil("get x", `"Value":"foo"`)
			require.Contains(t, c.post("/append", request), "DuplicateRequest")
			c.typeUntil("get y", `"Value":"1234567890"`)
			for _, p := range c.launched {
				require.LessOrEqual(t, strings.Count(p.String(), `append "x" "foo"`), 1, "a duplicate is logged as if it had run")
			}
			c.typeUntil("put z old", `"PrevValue":"old"`) // typeUntil repeats the line
			c.typeUntil("cas z old new", `"PrevValue":"new"`)
			if part >= 6 {
				data, err := os.ReadFile(c.dataFile(old))
				require.NoError(t, err)
				require.Regexp(t, `"Snapshot":\{"Index":[1-9]`, strings.Split(string(data), "\n")[1], "a snapshot replaces the file")
			}
			if part == 6 {
				beforeRole, _, _ := strings.Cut(c.servers[old].String(), " in term ")
				require.Contains(t, beforeRole, "has a snapshot")
			}
			if part == 7 {
				leader, _ := c.leader()
				c.kill(leader%3+1, (leader+1)%3+1)
			}
			if part < 8 { // the next test follows the chapter of part 8
				c.awaitChapter("get x")
			}
		})
	}
}

func TestSystemPart8AddsAndRemovesAServer(t *testing.T) {
	c := newCluster(t, 8)
	c.start(1, 2, 3)
	const request = `{"Key":"x","Value":"foo","ClientID":1,"RequestID":1}`
	c.post("/append", request)
	c.typeUntil("voters one", `invalid server id "one"`)
	c.typeUntil("voters 1 2 3 4", "to catch up")
	c.start(4)
	c.typeUntil("voters 1 2 3 4", "voters [1 2 3 4]\n")
	c.typeUntil("voters 2 3 4", "voters [2 3 4]\n")
	c.awaitOutput("voters [2 3 4]\n", 2, 3, 4)
	c.awaitChapter("")

	// Servers 3 and 4 are a majority only of the new voters, which they must find in their files.
	c.kill(1, 2, 3, 4)
	c.start(3, 4)
	require.Regexp(t, notAppendedAgain, c.post("/append", request))
	c.typeUntil("get x", `"Value":"foo"`)
}

func TestSystemServerSaysWhyItStops(t *testing.T) {
	c := newCluster(t, 3)
	c.start(1)
	c.fails(c.launch(1), 1, "If this server is already running")
	c.fails(c.launch(4), 1, `invalid server id "4"`)

	// A server that runs alone saves a new term at each election timeout.
	c.await("the removal", func() bool { return os.Remove(c.dataFile(1)) == nil }) // Windows refuses during a save
	c.fails(c.servers[1], 1, "the server stops because it cannot save")

	require.NoError(t, os.WriteFile(c.dataFile(1), []byte("part 4, server 1\n"), 0o600))
	c.fails(c.launch(1), 1, "part3-server1.data: the file is damaged or belongs to another server")
}
