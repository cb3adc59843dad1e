package main

import (
	"bytes"
	"net/http"
	"os"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"raftkv/api"
)

func TestWaitingWriteDelaysNoOtherCluster(t *testing.T) {
	t.Parallel()
	g, arrived, answer := newGate(t, startNode(t).HTTPAddr()), make(chan struct{}), make(chan struct{})
	arrive, release := sync.OnceFunc(func() { close(arrived) }), sync.OnceFunc(func() { close(answer) })
	defer release()
	g.set(func(w http.ResponseWriter, r request, forward func() (int, []byte)) {
		if isWrite(r.path) {
			arrive()
			<-answer
		}
		pass(w, forward)
	})
	s := newShell(t, startOtherCluster(t).HTTPAddr())
	var said bytes.Buffer
	code := make(chan int, 1)
	go func() {
		code <- run(t.Context(), s.withFlags([]string{"add", "n", "5", "--endpoints", g.URL}), nil, &said, &said)
	}()
	<-arrived
	s.expect(step{args: "add n 1", stdout: "1\n"})
	require.Len(t, s.sections().pending(), 1, "the waiting write stays in the file")
	require.Equal(t, api.ExitUnavailable, s.run("put", "n", "0", "--endpoints", g.URL, "--timeout", "200ms").code)

	release()
	require.Equal(t, api.ExitOK, <-code, said.String())
	require.Len(t, s.sections(), 2, "the waiting command must not write back the file that it has read")
	require.Empty(t, s.sections().pending())
	s.expect(step{args: "get n --endpoints " + g.URL, stdout: "5\n"})
}

// The command has read the file, but has not locked all of it since.
func TestWriteIsNotSentIfTheFileIsDamagedMeanwhile(t *testing.T) {
	t.Parallel()
	g := newGate(t, startNode(t).HTTPAddr())
	s := newShell(t, g.URL)
	g.set(func(w http.ResponseWriter, r request, forward func() (int, []byte)) {
		if r.path == api.PathSession {
			assert.NoError(t, os.WriteFile(s.path(sessionName), []byte("{"), 0o600))
		}
		pass(w, forward)
	})
	s.expect(step{args: "put k v", code: api.ExitRefused, stderr: "is damaged"}, step{args: "scan"})
}
