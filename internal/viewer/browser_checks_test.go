//go:build browser

package viewer

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/internal/bugs"
	"raftkv/internal/explore"
)

// exploreFailure runs a check, then the command that the check prints. It returns the address of the page.
func exploreFailure(t *testing.T, raftlab, dir, check string) string {
	out, err := exec.Command(raftlab, "check", dir, "--only", check).Output()
	require.Error(t, err, "%s", out)
	printed := regexp.MustCompile(`explore +raftlab (.*)`).FindSubmatch(out)
	require.NotNil(t, printed, "%s", out)
	server := exec.Command(raftlab, append(strings.Fields(string(printed[1])), "--port", "0")...)
	server.Stderr = os.Stderr
	stdout, err := server.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, server.Start())
	t.Cleanup(func() {
		require.NoError(t, server.Process.Signal(os.Interrupt))
		require.NoError(t, server.Wait())
	})
	line, err := bufio.NewReader(stdout).ReadString('\n')
	require.NoError(t, err)
	return strings.TrimSpace(strings.TrimPrefix(line, "open "))
}

// The command that a failed check prints opens the student's run at the failure.
func TestBrowserFailedChecks(t *testing.T) {
	raftlab := filepath.Join(t.TempDir(), "raftlab")
	out, err := bugs.Files{}.Go(t.Context(), repository.Root, "build", "-o", raftlab, "./cmd/raftlab")
	require.NoError(t, err, out)
	b := open(t, "about:blank")
	p := newPerson(b, 1366, 768)
	for _, c := range []struct{ name, part, mistake, check, says, names, lanes, logs string }{
		{"cluster", "part1", "counts-refusals", "election/2", "two leaders", `leader.*leader`, `RequestVote.*leader in term`, ``},
		{"scripted", "part8", "one-majority-commits", "joint/4", "Joint consensus", `leader.*played by the check`, `AppendEntriesReply.*commits`, `voters 1,2,3 & 1,4,5`},
		{"service", "part6", "no-request-ids", "service/2", "Exactly once", `Client A.*Server 3`, `get x → OK, found\s*"foobarbar"`, `snapshot.*x = foobarbar`},
		{"service-alone", "part5", "no-notes", "dedup/1", "a duplicate must get", `Client A.*only the service`, `committed.*x is “aa”.*→\s*OK`, `A 1.*A 1.*x = aa`},
		{"read", "part7", "asks-nobody", "read/1", "wait for a majority to reply", `Client A.*leader`, `read \d → read index`, `read \d → read index`},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := t.TempDir()
			submit(t, dir, c.part, c.mistake)
			address := exploreFailure(t, raftlab, dir, c.check)
			b.visit(address)
			b.awaitPicture()
			b.picture("check-" + c.name)
			b.says("The run fails")
			b.says(c.says)
			for selector, want := range map[string]string{"#names": c.names, "#lanes": c.lanes, "#logs": c.logs} {
				require.Regexp(t, "(?s)"+want, b.run(`document.querySelector(%q).textContent.replaceAll('\u00a0', ' ')`, selector))
			}
			require.Regexp(t, `(?s)Server \d after step \d+.*(ConsensusModule|KVService)`, b.text("#inside"))
			if c.name == "scripted" {
				require.Regexp(t, `matchIndex\s*\{.*\} → \{`, b.text("#inside"))
				b.run(`[...document.querySelectorAll('[data-fields^=AppendEntriesReply]')].at(-1).dispatchEvent(new MouseEvent('click', { bubbles: true }))`)
				require.Contains(t, b.text("#menu"), "AskedTerm=")
			}
			b.auditInAllSizes(c.name)
			b.window(1366, 768)
			b.prefer("prefers-reduced-motion", "reduce")
			b.run(`for (let i = 0; i < mine.frames.length; i += 1 + (mine.frames.length >> 6)) jump(mine.frames[i])`)
			require.NotContains(t, b.run(`$('lanes').innerHTML`), "NaN")
			if c.name != "cluster" {
				return
			}
			p.push("main", "", "◀ Back")
			submit(t, dir, c.part, "")
			b.run(`follow('trace=yes')`)
			b.says("No rule was broken")
		})
	}
}

// On a laptop the diagram of each lesson gets much of the window, also beside the text of the book.
func TestBrowserLessonsOnLaptop(t *testing.T) {
	handler, err := repository.Handler()
	require.NoError(t, err)
	b := open(t, serve(t, handler))
	b.awaitPicture()
	for _, size := range [][2]int{{1366, 768}, {683, 716}} { // the second is the book's player
		p := newPerson(b, size[0], size[1])
		b.run(`document.body.classList.toggle('embedded', %t)`, size[0] < 1000)
		for _, l := range explore.Lessons {
			b.run(`follow('lesson=%d')`, l.Number)
			visible := func() float64 {
				return b.run(`{ const box = $('sheet').getBoundingClientRect(); Math.min(box.bottom, innerHeight) - box.top }`).(float64)
			}
			begins := visible()
			b.run(`follow('lesson=%d&%s').then(() => jump(mine.frames[mine.solved]))`, l.Number, l.Way)
			if l.Number == 17 { // it has the most servers and controls
				b.picture(fmt.Sprint("lesson-on-a-laptop-", size[0]))
			}
			t.Logf("%v, lesson %d: %.0f pixels at first, %.0f when solved", size, l.Number, begins, visible())
			require.True(t, p.solved(), l.Title)
			require.GreaterOrEqual(t, min(begins, visible()), 320.0, l.Title)
		}
	}
}
