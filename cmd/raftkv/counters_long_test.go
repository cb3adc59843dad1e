//go:build long && unix

package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/internal/kv/ports"
)

// lossyLink stands between the commands and the servers of a fleet, and can lose the responses to writes.
type lossyLink struct {
	losing atomic.Bool
	lost   atomic.Int64 // responses to writes that were applied
}

// beginBehind starts a cluster whose servers advertise the link's addresses, so that no command gets around it.
func (l *lossyLink) beginBehind(f *fleet, servers int) (advertise func(id int) []string) {
	addresses := make([]string, servers)
	advertise = func(id int) []string { return []string{"--advertise-http", addresses[id-1]} }
	for id := 1; id <= servers; id++ {
		proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: f.http(id)})
		proxy.ModifyResponse = l.maybeLose
		proxy.ErrorHandler = func(w http.ResponseWriter, _ *http.Request, _ error) { cut(w) }
		server := &httptest.Server{Listener: ports.Listen(f.t), Config: &http.Server{Handler: proxy}}
		server.Start()
		f.t.Cleanup(server.Close)
		addresses[id-1] = server.Listener.Addr().String()
		f.launch(id, f.serveArgs(id, append(advertise(id), "--cluster", f.members(servers))...))
	}
	for id := 1; id <= servers; id++ {
		f.awaitServing(id)
	}
	f.endpoints = strings.Join(addresses, ",")
	f.must("get", "nothing", "absent")
	return advertise
}

func (l *lossyLink) maybeLose(response *http.Response) error {
	if l.losing.Load() && isWrite(response.Request.URL.Path) && response.StatusCode == http.StatusOK {
		l.lost.Add(1)
		return io.ErrUnexpectedEOF
	}
	return nil
}

// loseAResponse begins to lose responses, and returns once the cluster has applied a write without its command knowing.
func (l *lossyLink) loseAResponse(f *fleet) {
	before := l.lost.Load()
	l.losing.Store(true)
	f.eventually("a response is lost", func() bool { return l.lost.Load() > before })
}

// Three scripts share a session file. Each repeats its command until it exits with 0, and counts that as one add to its own counter.
func TestSystemScriptsThatRetryCountExactly(t *testing.T) {
	t.Parallel()
	for name, flags := range map[string]func(script, add int) []string{
		"default flags": func(int, int) []string { return nil },
		"short timeouts and keys": func(script, add int) []string {
			return []string{"--timeout", "500ms", "--idempotency-key", fmt.Sprintf("add-%d-%d", script, add)}
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f, link := newFleet(t, 3), new(lossyLink)
			advertise := link.beginBehind(f, 3)
			var scripts sync.WaitGroup
			var adds atomic.Int64
			var counted [3]int
			var done atomic.Bool
			finish := func() { done.Store(true); scripts.Wait() }
			t.Cleanup(finish)
			for script := range counted {
				scripts.Go(func() {
					for !done.Load() && repeatUntilDone(f, append([]string{"add", strconv.Itoa(script), "1"}, flags(script, counted[script])...)) {
						counted[script]++
						adds.Add(1)
					}
				})
			}
			awaitAdds := func() {
				goal := adds.Load() + 10
				f.eventually("the scripts make progress", func() bool { return adds.Load() >= goal })
			}
			outlastTheTimeout := func() { <-time.After(defaultTimeout + 2*time.Second) }

			awaitAdds()
			link.loseAResponse(f)
			outlastTheTimeout()
			link.losing.Store(false)

			for _, victims := range [][]int{{f.leader()}, {1, 2}, {1, 2, 3}} {
				awaitAdds()
				link.loseAResponse(f)
				f.kill(victims...)
				link.losing.Store(false)
				if len(victims) > 1 {
					outlastTheTimeout()
				}
				for _, id := range victims {
					f.start(id, advertise(id)...)
				}
			}
			awaitAdds()
			finish()
			for script, want := range counted {
				require.Equal(t, fmt.Sprintln(want), f.must("get", strconv.Itoa(script)), "the counter of script %d", script)
			}
			t.Logf("%d adds, %d lost responses", adds.Load(), link.lost.Load())
		})
	}
}

// repeatUntilDone runs a command as a process until it succeeds. It returns false if the test ends first.
func repeatUntilDone(f *fleet, args []string) bool {
	for f.t.Context().Err() == nil {
		var stderr bytes.Buffer
		cmd := f.command(args...)
		cmd.Stderr = &stderr
		if !assert.NoError(f.t, cmd.Start()) {
			return false
		}
		stop := context.AfterFunc(f.t.Context(), func() { _ = cmd.Process.Kill() })
		err := cmd.Wait()
		stop()
		exit, failed := errors.AsType[*exec.ExitError](err)
		if !failed {
			return assert.NoError(f.t, err)
		}
		if !assert.Contains(f.t, []int{api.ExitUnavailable, api.ExitUnknown}, exit.ExitCode(), stderr.String()) {
			return false
		}
	}
	return false
}
