package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"
	"unicode/utf16"

	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/kvservice/store"
)

const transfer = `[{"Add":{"Key":"bob","Amount":7}}, {"Add":{"Key":"ann","Amount":-7,"Min":0}}]`

// step is a command line with its input, and what it must print.
type step struct {
	args, stdin    string
	stdout, stderr string // stderr must only contain this
	code           int
}

func (s *shell) expect(steps ...step) {
	s.t.Helper()
	for _, want := range steps {
		got := s.runWith(want.stdin, strings.Split(want.args, " ")...)
		require.Equal(s.t, want.code, got.code, "raftkv %s: %s", want.args, got.stderr)
		require.Equal(s.t, want.stdout, got.stdout, "raftkv %s", want.args)
		require.Contains(s.t, got.stderr, want.stderr, "raftkv %s", want.args)
	}
}

// powerShell returns a line as Windows PowerShell writes it to a file.
func powerShell(line string) string {
	var text []byte
	for _, unit := range utf16.Encode([]rune("\uFEFF" + line + "\r\n")) {
		text = append(text, byte(unit), byte(unit>>8))
	}
	return string(text)
}

func TestAddAndTxn(t *testing.T) {
	t.Parallel()
	newShell(t, startNode(t).HTTPAddr()).expect(
		step{args: "add ann 12", stdout: "12\n"},
		step{args: "add ann -2 --min -5 -w json", stdout: `{"Outcome":"applied","Op":"add","Key":"ann","KeyFound":true,"PrevValue":"12","Sum":10,"Version":2}` + "\n"},
		step{args: "add ann -11 --min 0", code: 3},
		step{args: "add ann 1.5", code: 1, stderr: "whole number"},
		step{args: "txn -w json", stdin: "\uFEFF" + transfer + "\r\n", stdout: `{"Outcome":"applied","Op":"txn","Version":3}` + "\n"},
		step{args: "txn", stdin: `{"Operations":` + transfer + "}", code: 3, stderr: `operation 1, add "ann"`},
		step{args: "scan", stdout: "ann\t3\nbob\t7\n"},
		step{args: "txn --idempotency-key a", stdin: `[{"Put":{"Key":"b","Value":"AP8=","Encoding":"base64"}},{"Check":{"Key":"ann","IfVersion":3}}]`, stdout: "OK\n"},
		step{args: "get b", stdout: "\x00\xff\n"},
		step{args: "add b 1", code: 1},
		step{args: "txn", code: 1, stderr: "it is empty"},
		step{args: "txn", stdin: powerShell(`[{"Put":{"Key":"b","Value":"né"}}]`), stdout: "OK\n"},
		step{args: "get b", stdout: "né\n"},
		step{args: "put b - --stdin base64", stdin: powerShell("AP8="), stdout: "OK\n"},
		step{args: "get b", stdout: "\x00\xff\n"},
		step{args: "txn", stdin: `[{"Delete":{"Key":"b"}},{"Delete":{"Key":"b"}}]`, code: 1, stderr: "same key"},
		step{args: "txn", stdin: `{"ClientID":"c","RequestID":1,"Operations":` + transfer + "}", code: 1, stderr: "ClientID"},
		step{args: "upgrade", stdout: fmt.Sprintf("OK: the cluster has format %d\n", store.NewestFormat)},
		step{args: "session limits --places 200000", stdout: "200000 places for each kind of client; an unused session stays for 24h0m0s\n"},
		step{args: "session limits --retention 1h", code: 1},
		step{args: "session limits --retention 48h -w table", stdout: "PLACES  RETENTION\n200000  48h0m0s\n"},
		step{args: "session limits -w json", stdout: `{"Places":200000,"RetentionMillis":172800000}` + "\n"},
	)
}

func TestFailedOperationInJSON(t *testing.T) {
	t.Parallel()
	got := newShell(t, startNode(t).HTTPAddr()).runWith(transfer, "txn", "-w", "json")
	require.Regexp(t, `^\{"Outcome":"not_applied",.*"Failed":1\}\n$`, got.stdout)
}

// A watch sees a key being created and expiring, and does not lock the session file that the writes need.
func TestWatchSeesALifetimeEnd(t *testing.T) {
	t.Parallel()
	s := newShell(t, startNode(t).HTTPAddr())
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	r, w := io.Pipe()
	ended := make(chan int, 1)
	go func() {
		ended <- run(ctx, s.withFlags([]string{"watch", "--prefix", "a/", "-w", "json"}), nil, w, io.Discard)
		w.CloseWithError(nil)
	}()
	lines := bufio.NewScanner(r)
	sees := func(want string) {
		require.True(t, lines.Scan())
		require.JSONEq(t, want, lines.Text())
	}
	sees(`{"Items":[]}`)
	s.expect(step{args: "put a/1 v --ttl 1h", stdout: "OK\n"})
	sees(`{"Items":[{"Key":"a/1","Value":"v","Version":1}]}`)
	s.expect(
		step{args: "watch a/1 --count 1", stdout: "a/1\tv\n\n"},
		step{args: "watch a/1 --prefix a", code: 1},
		step{args: "put a/1 v --ttl 0s", code: 1, stderr: "invalid --ttl"},
		step{args: "renew a/1 --ttl 1s", code: 1},
		step{args: "renew a/1 --if-version 2 --ttl 1s", code: 3},
		step{args: "renew a/1 --if-version 1 --ttl 100ms", stdout: "OK\n"},
	)
	sees(`{"Items":[]}`)
	cancel()
	require.Zero(t, <-ended)
	newShell(t, "127.0.0.1:1").expect(step{args: "watch k --timeout 100ms", code: 4})
}

// A transaction, an add and a write with a TTL can each be resumed from the session file.
func TestSessionFileResumesTheWritesOfFormat2(t *testing.T) {
	t.Parallel()
	for _, write := range []step{{args: "txn", stdin: `[{"Add":{"Key":"k","Amount":1}}]`}, {args: "add k 1"}, {args: "put k 1 --ttl 1h"}} {
		t.Run(write.args, func(t *testing.T) {
			t.Parallel()
			g := newGate(t, startNode(t).HTTPAddr())
			s := newShell(t, g.URL)
			hasFormat := func(format int) {
				text, err := os.ReadFile(s.path(sessionName))
				require.NoError(t, err)
				require.Contains(t, string(text), fmt.Sprintf(`"Format": %d`, format))
			}
			var executed atomic.Bool
			g.set(func(w http.ResponseWriter, r request, forward func() (int, []byte)) {
				if r.path != api.PathTxn && r.path != api.PathAdd && r.path != api.PathPut {
					pass(w, forward)
					return
				}
				if status, _ := forward(); status == http.StatusOK {
					executed.Store(true)
				}
				cut(w)
			})
			require.Equal(t, api.ExitUnknown, s.runUntilSent(write.stdin, strings.Fields(write.args)...).code)
			for tries := 0; !executed.Load(); tries++ { // on a busy machine, the command can give up before the server has the write
				require.Less(t, tries, 30, "the write never reaches the server")
				require.Equal(t, api.ExitUnknown, s.run("session", "resume", "--timeout", "1s").code)
			}
			hasFormat(2)
			g.set(nil)
			require.Contains(t, s.run("session", "resume", "-w", "json").stdout, `"Duplicate":true`)
			hasFormat(2)
			s.expect(step{args: "get k", stdout: "1\n"})
		})
	}
}
