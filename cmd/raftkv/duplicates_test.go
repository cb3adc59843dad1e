package main

import (
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/api"
)

// The answer to the first attempt is lost, in a cluster that only reports duplicates. The
// command succeeds and says that the write was applied. But for a CAS it is unknown whether it
// swapped.
func TestLostAnswerInReportMode(t *testing.T) {
	t.Parallel()
	g := newGate(t, startNodeWith(t, api.DuplicatesReport).HTTPAddr())
	for _, test := range []struct {
		args, stdout, stderr string
		code                 int
	}{
		{"put k a", "OK (applied by an earlier attempt, whose result is lost)\n", "", 0},
		{"append k b -w json", `{"Outcome":"applied","Op":"append","Key":"k","KeyFound":false,"PrevValue":"","Version":0,"Duplicate":true,"ResultLost":true}` + "\n", "", 0},
		{"append k b --idempotency-key b", "OK (applied by an earlier attempt, whose result is lost)\n", "", 0},
		{"cas k abb c", "", `raftkv: cas "k" was applied by an earlier attempt, but the result is lost; read the key to see whether the swap took place` + "\n", 5},
		{"delete k", "OK (applied by an earlier attempt, whose result is lost)\n", "", 0},
	} {
		s := newShell(t, g.URL)
		g.loseFirst()
		got := s.run(strings.Split(test.args, " ")...)
		require.Equal(t, test.code, got.code, "raftkv %s: %s", test.args, got.stderr)
		require.Equal(t, test.stdout, got.stdout)
		require.Equal(t, test.stderr, got.stderr)
		if !strings.Contains(test.args, "--idempotency-key") {
			require.Nil(t, s.section().Pending, "to resume would bring nothing more")
		}
	}
	require.Equal(t, 2, newShell(t, g.URL).run("get", "k").code)
}

// A write was refused, and the answer was lost. The retry reports that it was not applied.
func TestLostRefusalInReportMode(t *testing.T) {
	t.Parallel()
	g := newGate(t, startNodeWith(t, api.DuplicatesReport).HTTPAddr())
	g.loseFirst()
	s := newShell(t, g.URL)
	got := s.run("put", "k", "v", "--if-version", "7")
	require.Equal(t, 1, got.code)
	require.Equal(t, `raftkv: put "k" was not applied: an earlier attempt was refused, and the reason was not kept; read the key before you retry`+"\n", got.stderr)
	require.Nil(t, s.section().Pending)
}

func TestARepeatedRefusalSaysSo(t *testing.T) {
	t.Parallel()
	s := newShell(t, startNodeWith(t, api.DuplicatesCached).HTTPAddr())
	for _, command := range []string{"add n -3 --min 0", "cas door open closed", "txn"} {
		run := func() output {
			return s.runWith(`[{"Add":{"Key":"n","Amount":-3,"Min":0}}]`, append(strings.Fields(command), "--idempotency-key", command[:3], "-w", "json")...)
		}
		first, again := run(), run()
		require.Equal(t, []int{3, 3}, []int{first.code, again.code}, again.stderr)
		require.Regexp(t, "an earlier attempt.*; to try again, use a new --idempotency-key\n$", again.stderr)
		require.Contains(t, again.stdout, `"Duplicate":true`)
	}
}

// loseFirst lets the node apply the next write, and loses the answer.
func (g *gate) loseFirst() {
	var first sync.Once // a second attempt waits here, so on a busy machine it cannot overtake the first
	g.set(func(w http.ResponseWriter, r request, forward func() (int, []byte)) {
		lost := false
		if isWrite(r.path) {
			first.Do(func() { forward(); lost = true })
		}
		if lost {
			cut(w)
			return
		}
		pass(w, forward)
	})
}

// A write with an Idempotency-Key needs no session file. The same command again changes nothing
// and prints the first result.
func TestIdempotencyKeyFlag(t *testing.T) {
	t.Parallel()
	g := newGate(t, startNodeWith(t, api.DuplicatesCached).HTTPAddr())
	g.loseFirst()
	first := newShell(t, g.URL)
	got := first.run("append", "k", "a", "--idempotency-key", "order 7")
	require.Equal(t, output{stdout: "OK (applied by an earlier attempt)\n"}, got)
	require.NoFileExists(t, first.path(sessionName))
	second := newShell(t, g.URL)
	require.Equal(t, 0, second.run("put", "k", "b").code)
	got = second.run("append", "k", "a", "--idempotency-key", "order 7", "-w", "json")
	require.Equal(t, `{"Outcome":"applied","Op":"append","Key":"k","KeyFound":false,"PrevValue":"","Version":1,"Duplicate":true}`+"\n", got.stdout)
	require.Equal(t, "b\n", second.run("get", "k").stdout)

	got = second.run("append", "k", "another", "--idempotency-key", "order 7")
	require.Equal(t, 1, got.code)
	require.Contains(t, got.stderr, "RequestMismatch")
	got = second.run("put", "k", "v", "--idempotency-key", "")
	require.Equal(t, 1, got.code)
	require.Contains(t, got.stderr, "must not be empty")

	g.set(func(w http.ResponseWriter, r request, forward func() (int, []byte)) {
		if isWrite(r.path) {
			cut(w)
			return
		}
		pass(w, forward)
	})
	got = second.runUntilSent("", "append", "k", "a", "--idempotency-key", "order 8")
	require.Equal(t, 5, got.code)
	require.Contains(t, got.stderr, "repeat the command with the same --idempotency-key")
}
