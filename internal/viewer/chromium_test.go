//go:build browser

package viewer

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"
)

// browser is a tab of Chromium that a test controls. They exchange JSON over two pipes, with a zero
// byte after each message (the DevTools protocol). If anything goes wrong, the test fails.
type browser struct {
	t       *testing.T
	to      *os.File
	from    *bufio.Reader
	last    int // the number of the last command
	session string

	navigations int // how many pages the tab has opened
}

type object = map[string]any

// open starts a browser and opens a page.
func open(t *testing.T, address string) *browser {
	theirIn, to, err := os.Pipe()
	require.NoError(t, err)
	defer theirIn.Close()
	from, theirOut, err := os.Pipe()
	require.NoError(t, err)
	defer theirOut.Close()
	process := exec.Command("chromium", "--headless=new", "--remote-debugging-pipe", "--user-data-dir="+t.TempDir(), "--hide-scrollbars",
		"--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking", "--disable-component-update", "--disable-sync")
	if os.Geteuid() == 0 {
		process.Args = append(process.Args, "--no-sandbox") // otherwise it does not start
	}
	process.ExtraFiles = []*os.File{theirIn, theirOut} // descriptors 3 and 4
	process.Stderr = io.Discard                        // so Wait also waits for the browser's other processes, which write to its folder
	require.NoError(t, process.Start(), "on Debian: apt-get install chromium")
	t.Cleanup(func() {
		to.Close() // this ends the browser
		from.Close()
		process.Wait()
	})

	b := &browser{t: t, to: to, from: bufio.NewReader(from)}
	var tab struct{ TargetID, SessionID string }
	b.call("Target.createTarget", object{"url": "about:blank"}, &tab)
	b.call("Target.attachToTarget", object{"targetId": tab.TargetID, "flatten": true}, &tab)
	b.session = tab.SessionID
	b.call("Runtime.enable", nil, nil)
	b.call("Page.enable", nil, nil)
	b.window(1280, 860)
	b.send("Page.navigate", object{"url": address})
	for b.read().Method != "Page.frameNavigated" {
	}
	b.await(`document.readyState === 'complete'`)
	return b
}

func (b *browser) send(method string, params object) {
	b.last++
	command, err := json.Marshal(struct {
		ID      int    `json:"id"`
		Method  string `json:"method"`
		Params  object `json:"params,omitempty"`
		Session string `json:"sessionId,omitempty"`
	}{b.last, method, params, b.session})
	require.NoError(b.t, err)
	_, err = b.to.Write(append(command, 0))
	require.NoError(b.t, err)
}

// message is the answer to a command, or an event.
type message struct {
	ID                    int
	Method                string
	Result, Error, Params json.RawMessage
}

func (b *browser) read() (m message) {
	text, err := b.from.ReadBytes(0)
	require.NoError(b.t, err, "the browser is gone")
	require.NoError(b.t, json.Unmarshal(text[:len(text)-1], &m))
	require.NotEqual(b.t, "Runtime.exceptionThrown", m.Method, "%s", m.Params)
	require.Empty(b.t, string(m.Error))
	if m.Method == "Page.frameNavigated" && !bytes.Contains(m.Params, []byte(`"parentId"`)) {
		b.navigations++
	}
	return m
}

// call sends a command and decodes its result. result can be nil.
func (b *browser) call(method string, params object, result any) {
	b.send(method, params)
	m := b.read()
	for m.ID != b.last {
		m = b.read()
	}
	if result != nil {
		require.NoError(b.t, json.Unmarshal(m.Result, result))
	}
}

// run runs JavaScript in the page and returns its value.
func (b *browser) run(format string, args ...any) any {
	var answer struct {
		Result           struct{ Value any }
		ExceptionDetails json.RawMessage
	}
	script := fmt.Sprintf(format, args...)
	b.call("Runtime.evaluate", object{"expression": script, "returnByValue": true, "awaitPromise": true}, &answer)
	require.Empty(b.t, string(answer.ExceptionDetails), script)
	return answer.Result.Value
}

// await waits until an expression is true, which can need the compiler on a busy machine. It returns how many milliseconds that took.
func (b *browser) await(expression string) float64 {
	return b.run(`new Promise((done, fail) => {
		const began = performance.now()
		const look = () => {
			const took = performance.now() - began
			if (%s) done(took); else if (took < 180000) setTimeout(look, 10); else fail(document.querySelector('h1').textContent)
		}
		look()
	})`, expression).(float64)
}

// click clicks with the mouse in the middle of an element.
func (b *browser) click(selector string) {
	at := b.run(`{
		const e = document.querySelector(%q)
		e.scrollIntoView({ block: 'center' })
		const box = e.getClientRects()[0];
		[box.x + box.width / 2, box.y + box.height / 2]
	}`, selector).([]any)
	for _, kind := range []string{"mousePressed", "mouseReleased"} {
		b.call("Input.dispatchMouseEvent", object{"type": kind, "x": at[0], "y": at[1], "button": "left", "clickCount": 1}, nil)
	}
}

// press presses and releases keys, one after the other.
func (b *browser) press(keys ...string) {
	for _, key := range keys {
		text := map[string]string{"Enter": "\r"}[key]
		if len(key) == 1 {
			text = key
		}
		b.call("Input.dispatchKeyEvent", object{"type": "keyDown", "key": key, "text": text}, nil)
		b.call("Input.dispatchKeyEvent", object{"type": "keyUp", "key": key}, nil)
	}
}

// tab presses the key Tab, or Shift + Tab.
func (b *browser) tab(backwards bool) {
	key := object{"type": "keyDown", "key": "Tab", "windowsVirtualKeyCode": 9}
	if backwards {
		key["modifiers"] = 8
	}
	b.call("Input.dispatchKeyEvent", key, nil)
}

func (b *browser) window(width, height int) {
	b.call("Emulation.setDeviceMetricsOverride", object{"width": width, "height": height, "deviceScaleFactor": 1, "mobile": false}, nil)
	b.run(`new Promise(done => requestAnimationFrame(() => requestAnimationFrame(done)))`)
}

// screenshot writes what the window shows, up to the end of the page.
func (b *browser) screenshot(file string) {
	var shot struct{ Data []byte }
	clip := b.run(`({ x: 0, y: scrollY, width: innerWidth, height: Math.min(innerHeight, document.body.offsetHeight), scale: 1 })`)
	b.call("Page.captureScreenshot", object{"clip": clip}, &shot)
	require.NoError(b.t, os.WriteFile(file, shot.Data, 0o644))
}
