//go:build browser

package viewer

import (
	"bufio"
	"bytes"
	"encoding/json"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"raftkv/internal/kv/ports"
)

// overlaps lists the log entries, labels and headings that cover each other.
const overlaps = `['#logs .entry', '#names li > *', '#lanes .says', 'main > figure > *'].flatMap(selector => {
	const all = [...document.querySelectorAll(selector)].map(e => [e.textContent, e.getBoundingClientRect()])
	const shared = (a, b, from, to) => Math.min(a[to], b[to]) - Math.max(a[from], b[from])
	return all.flatMap(([one, a], i) => all.slice(i + 1)
		.filter(([, b]) => shared(a, b, 'left', 'right') > 1 && shared(a, b, 'top', 'bottom') > 4)
		.map(([other]) => one + ' covers ' + other))
})`

// Safari lays out tables and text in its own way.
func TestBrowserNothingOverlapsInWebKit(t *testing.T) {
	handler, err := Viewer{Root: repository.Root, Book: true}.Handler()
	require.NoError(t, err)
	book, w := serve(t, handler), openWebKit(t)

	w.visit(startDemo(t), `document.querySelector('#names .leader')`)
	w.await(`($('ask').querySelector('.main').click(), true)`) // the README's first two steps
	w.await(`!$('again').disabled && ($('again').click(), true)`)
	w.await(`document.querySelectorAll('#logs .entry s').length >= 3`)
	w.judge("demo")
	w.await(`(tab = 'another', $('ask').querySelector('.main').click(), true)`) // its entries have a label that is wider than their command
	w.await(`$('logs').textContent.includes('of tab 2') && ($('again').click(), true)`)
	w.await(`document.querySelectorAll('#logs .entry s').length >= 6`)
	w.judge("demo-second-tab")

	w.visit(book+"/docs/chapters/02-elections.html", `document.querySelector('figure img')?.complete`)
	w.await(`(document.querySelector('figure').scrollIntoView(), true)`)
	w.judge("chapter")

	w.visit(book+PlayerPath+"#lesson=10", `document.querySelector('#lanes .says')`)
	w.judge("lesson")
	assert.Less(t, evaluate[int](w, `document.querySelector('#logs .entry').offsetWidth`), 80, "the entry “empty” is stretched")
}

// webKit is a window of WebKit on a virtual screen. The test controls it with the WebDriver protocol.
type webKit struct {
	t       *testing.T
	session string // its URL
}

func openWebKit(t *testing.T) webKit {
	screen := exec.Command("Xvfb", "-displayfd", "1", "-screen", "0", "1024x768x24", "-nolisten", "tcp")
	printed, err := screen.StdoutPipe()
	require.NoError(t, err)
	runUntilTheEnd(t, screen)
	display, err := bufio.NewReader(printed).ReadString('\n')
	require.NoError(t, err)

	address := ports.Reserve(t) // the driver cannot choose a port
	_, port, _ := net.SplitHostPort(address)
	driver := exec.Command("WebKitWebDriver", "--host=127.0.0.1", "--port="+port)
	driver.Env = append(os.Environ(), "DISPLAY=:"+strings.TrimSpace(display), "HOME="+t.TempDir(), "NO_AT_BRIDGE=1", "WEBKIT_DISABLE_COMPOSITING_MODE=1")
	runUntilTheEnd(t, driver)
	require.Eventually(t, func() bool {
		conn, err := net.Dial("tcp", address)
		return err == nil && conn.Close() == nil
	}, time.Minute, 50*time.Millisecond, "the driver listens")

	programs, _ := filepath.Glob("/usr/lib/*/webkit2gtk-4.*/MiniBrowser")
	require.NotEmpty(t, programs, "on Debian: apt-get install webkit2gtk-driver")
	w := webKit{t, "http://" + address + "/session"}
	options := object{"webkitgtk:browserOptions": object{"binary": programs[0], "args": []string{"--automation"}}}
	w.session += "/" + drive[struct{ SessionID string }](w, "", object{"capabilities": object{"alwaysMatch": options}}).SessionID
	return w
}

// runUntilTheEnd starts a program. When the test ends, so do the program and its children.
func runUntilTheEnd(t *testing.T, cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	require.NoError(t, cmd.Start(), "on Debian: apt-get install webkit2gtk-driver xvfb")
	t.Cleanup(func() {
		assert.NoError(t, syscall.Kill(-cmd.Process.Pid, syscall.SIGTERM))
		_ = cmd.Wait() // it reports the signal
	})
}

// drive sends a command of the WebDriver protocol, and returns its value. A command without parameters is a GET.
func drive[T any](w webKit, path string, parameters object) T {
	w.t.Helper()
	method, body := http.MethodGet, new(bytes.Buffer)
	if parameters != nil {
		method = http.MethodPost
		require.NoError(w.t, json.NewEncoder(body).Encode(parameters))
	}
	request, err := http.NewRequestWithContext(w.t.Context(), method, w.session+path, body)
	require.NoError(w.t, err)
	response, err := http.DefaultClient.Do(request)
	require.NoError(w.t, err)
	defer response.Body.Close()
	var answer struct{ Value json.RawMessage }
	require.NoError(w.t, json.NewDecoder(response.Body).Decode(&answer))
	require.Equal(w.t, http.StatusOK, response.StatusCode, "%s", answer.Value)
	var value T
	require.NoError(w.t, json.Unmarshal(answer.Value, &value))
	return value
}

func evaluate[T any](w webKit, expression string) T {
	w.t.Helper()
	return drive[T](w, "/execute/sync", object{"script": "return " + expression, "args": []string{}})
}

// await evaluates an expression until it is true.
func (w webKit) await(expression string) {
	w.t.Helper()
	for end := time.Now().Add(3 * time.Minute); !evaluate[bool](w, "!!("+expression+")"); <-time.After(50 * time.Millisecond) {
		require.True(w.t, time.Now().Before(end), expression)
	}
}

// visit opens a page, and waits until an expression is true.
func (w webKit) visit(address, ready string) {
	drive[struct{}](w, "/url", object{"url": address})
	w.await(ready)
}

func (w webKit) judge(name string) {
	assert.Empty(w.t, evaluate[[]string](w, overlaps), name)
	if *screenshots != "" {
		require.NoError(w.t, os.WriteFile(filepath.Join(*screenshots, "webkit-"+name+".png"), drive[[]byte](w, "/screenshot", nil), 0o644))
	}
}
