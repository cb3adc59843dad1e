//go:build browser

package viewer

import (
	"bufio"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/api"
)

// A reader follows README.md from top to bottom: first the page, then the commands. Each of the
// three servers leads once, so each is the one that the reader crashes.
func TestBrowserReadme(t *testing.T) {
	text, err := os.ReadFile("../../README.md")
	require.NoError(t, err)
	var buttons []string
	for _, m := range regexp.MustCompile(`(?m)^\d\. Press \*\*(.+?)\*\*`).FindAllStringSubmatch(string(text), -1) {
		buttons = append(buttons, m[1])
	}
	require.NotEmpty(t, buttons)
	ports := 10000 + rand.IntN(20000) // the demo cannot take port 0: its ports follow each other
	for leader := 1; leader <= 3; leader++ {
		t.Run(fmt.Sprint("server ", leader, " leads"), func(t *testing.T) {
			t.Parallel()
			port := ports + 10*leader
			runReadme(t, port, func(address string) {
				b := open(t, address)
				b.window(1366, 768)
				b.makeLead(leader, port)
				for i, words := range buttons {
					b.pressOnDemo(words, leader, buttons[:i])
				}
			})
		})
	}
}

// runReadme runs the commands of README.md. When the demo is ready, it calls visit before it goes on.
func runReadme(t *testing.T, port int, visit func(address string)) {
	script := exec.Command("../../.ci/readme")
	script.Env = append(os.Environ(), "VISITOR=1", fmt.Sprint("BASE_PORT=", port))
	script.Stderr = os.Stderr
	input, err := script.StdinPipe()
	require.NoError(t, err)
	output, err := script.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, script.Start())
	var printed strings.Builder
	visited := false
	defer func() {
		input.Close() // if the visit has failed, this ends the script and its demo
		_, err := io.Copy(&printed, output)
		require.NoError(t, err)
		require.NoError(t, script.Wait(), printed.String())
		require.True(t, visited, printed.String())
	}()
	for lines := bufio.NewScanner(io.TeeReader(output, &printed)); !visited && lines.Scan(); {
		if address, found := strings.CutPrefix(lines.Text(), "visit "); found {
			visit(address)
			_, err = fmt.Fprintln(input)
			require.NoError(t, err)
			visited = true
		}
	}
}

func hasRole(server int, role string) string {
	return fmt.Sprintf(`document.querySelector('#names .%s [aria-label="Server %d"]')`, role, server)
}

// makeLead moves the leadership of the demo to a server.
func (b *browser) makeLead(server, port int) {
	for attempts := 0; ; attempts++ { // a busy machine can have an election at any time
		b.await(`document.querySelector('#names .leader')`)
		answer, err := http.Post(fmt.Sprintf("http://127.0.0.1:%d%s", port, api.PathAdminTransfer), "application/json",
			strings.NewReader(fmt.Sprintf(`{"To": %d}`, server)))
		require.NoError(b.t, err)
		answer.Body.Close()
		if answer.StatusCode == http.StatusOK {
			break
		}
		require.Less(b.t, attempts, 10, "server %d does not take over: %s", server, answer.Status)
	}
	b.await(hasRole(server, "leader"))
}

// newestIsVisibleDuplicate is true if the first response on the page says Duplicate, and can be read without scrolling.
const newestIsVisibleDuplicate = `(e => e.querySelector('mark') && e.getBoundingClientRect().bottom + scrollY <= innerHeight)(document.querySelector('#wire .answer'))`

// pressOnDemo presses a button that README.md names, and waits for what it promises then.
func (b *browser) pressOnDemo(words string, server int, pressed []string) {
	// Each retry is struck out in the log of every server that has received it.
	running, retries, duplicates := 3, 1, 3
	if slices.Contains(pressed, "Crash") {
		running, retries, duplicates = 2, 2, 5
	}
	marked := fmt.Sprintf(`document.querySelectorAll('#wire mark').length === %d`, retries)
	struckOut := func(n int) string { return fmt.Sprintf(` && document.querySelectorAll('#logs s').length >= %d`, n) }
	onePen := func(servers int) string {
		return fmt.Sprintf(`[...document.querySelectorAll('#logs .holds')].filter(e => / = pen;$/.test(e.innerText.trim())).length === %d`, servers)
	}
	row := fmt.Sprintf(`[aria-label="Server %d"] > button`, server)
	step, known := map[string]struct{ button, promised string }{
		"Send":    {"#ask .main", onePen(3) + ` && !$('again').disabled`},
		"Retry":   {"#again", marked + ` && ` + newestIsVisibleDuplicate + struckOut(duplicates) + ` && ` + onePen(running)},
		"Crash":   {row, hasRole(server, "down") + ` && document.querySelector('#names .leader')`},
		"Restart": {row, hasRole(server, "follower") + struckOut(6) + ` && ` + onePen(3) + ` && new Set([...document.querySelectorAll('#names .term')].map(e => e.innerText)).size === 1`},
	}[words]
	require.True(b.t, known, "this test does not know what %q promises", words)
	require.Equal(b.t, words, b.text(step.button))
	b.click(step.button)
	b.await(step.promised)
	if words == "Retry" { // the two retries go to different servers, so their sentences differ
		b.await(fmt.Sprintf(`new Set($('story').textContent.match(/Server \d answers that/g)).size === %d`, retries))
	}
}
