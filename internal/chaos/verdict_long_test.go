//go:build long && unix

package chaos

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/internal/bugs"
	"raftkv/kvservice/kvtest"
	"raftkv/raft"
)

// onLine is a Config.Log that calls a function for each line.
type onLine func(line string)

func (f onLine) Write(line []byte) (int, error) {
	f(string(line))
	return len(line), nil
}

func TestSystemACrashFailsTheRun(t *testing.T) {
	for name, test := range map[string]struct {
		fault Fault
		at    string // a word in the line of the log at which server 2 crashes
	}{
		"during a fault":              {SlowLink, string(SlowLink)},
		"after the cluster is healed": {LoseReply, "healed"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			binary := filepath.Join(dir, "raftkv")
			script := fmt.Sprintf("#!/bin/sh\necho $$ >%q/pid-$3\nexec %q \"$@\"\n", dir, program(t, "raftkv"))
			require.NoError(t, os.WriteFile(binary, []byte(script), 0o700))
			crashed := false
			_, err := Run(t.Context(), Config{
				Binary: binary, Dir: dir, Faults: []Fault{test.fault}, Duration: time.Second,
				Log: onLine(func(line string) {
					if !crashed && strings.Contains(line, test.at) {
						crashed = true
						abort(t, filepath.Join(dir, "pid-2"))
					}
				}),
			})
			require.ErrorContains(t, err, "server 2 has crashed (exit status 2): SIGABRT")
		})
	}
}

// The server is the real one, so the test also notices if it changes the words with which it logs a panic.
func TestSystemARecoveredPanicFailsTheRun(t *testing.T) {
	const root, file = "../..", "kvservice/admin.go"
	text, err := os.ReadFile(filepath.Join(root, file))
	require.NoError(t, err)
	handler := regexp.MustCompile(`func \(s \*KVService\) answerTransfer\(.*\{\n`)
	require.Regexp(t, handler, string(text))
	planted := bugs.Files{file: handler.ReplaceAllString(string(text), `$0 panic("planted");`)}
	binary := filepath.Join(t.TempDir(), "raftkv")
	out, err := planted.Go(t.Context(), root, "build", "-ldflags=-s -w", "-o", binary, "./cmd/raftkv")
	require.NoError(t, err, out)

	_, err = Run(t.Context(), Config{Binary: binary, Dir: t.TempDir(), Faults: []Fault{Transfer}, Duration: time.Second})
	require.Error(t, err)
	require.Regexp(t, `server \d has recovered from a panic: .*planted`, err.Error())
}

// abort crashes the process whose ID is in the file, and waits until it is gone.
func abort(t *testing.T, file string) {
	t.Helper()
	text, err := os.ReadFile(file)
	require.NoError(t, err)
	pid, err := strconv.Atoi(strings.TrimSpace(string(text)))
	require.NoError(t, err)
	require.NoError(t, syscall.Kill(pid, syscall.SIGABRT))
	require.Eventually(t, func() bool { return syscall.Kill(pid, 0) != nil }, time.Minute, time.Millisecond)
}

func TestSystemARunWithoutAWriteFails(t *testing.T) {
	cluster := kvtest.Start(t)
	for id := range raft.ServerID(3) {
		cluster.FillDisk(id + 1)
	}
	clients := startClients(cluster.Addrs(), manyClients(2), 1)
	require.Eventually(t, func() bool {
		clients.mu.Lock()
		defer clients.mu.Unlock()
		return clients.failed != nil
	}, time.Minute, 10*time.Millisecond, "no write was refused")
	require.ErrorContains(t, clients.check(t.Context(), new(Report), cluster.Addrs()), "no write was applied")
}
