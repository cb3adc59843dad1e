package kvservice

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/raft"
)

// A client of HTTP/1.0, such as nginx as a proxy, saves every byte after the headers.
func TestSystemBackupIsWholeForAClientOfHTTP10(t *testing.T) {
	peers, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	node, err := Start(NodeConfig{
		ID: 1, Data: t.TempDir(), HTTPAddr: "127.0.0.1:0", RaftListener: peers, Members: map[raft.ServerID]string{1: peers.Addr().String()},
	})
	require.NoError(t, err)
	defer func() { require.NoError(t, node.Stop()) }()
	adapter := httptest.NewServer(node.service.HTTPHandler())
	defer adapter.Close()

	for _, addr := range []string{node.HTTPAddr(), adapter.Listener.Addr().String()} {
		var length int64
		var all []byte
		require.Eventually(t, func() bool { // until the server leads
			conn, err := net.Dial("tcp", addr)
			require.NoError(t, err)
			defer conn.Close()
			fmt.Fprintf(conn, "GET %s HTTP/1.0\r\n\r\n", api.PathAdminSnapshot)
			all, err = io.ReadAll(conn)
			require.NoError(t, err)
			answer, err := http.ReadResponse(bufio.NewReader(bytes.NewReader(all)), nil)
			require.NoError(t, err)
			defer answer.Body.Close()
			length = answer.ContentLength
			return answer.StatusCode == http.StatusOK
		}, time.Minute, 10*time.Millisecond)
		_, saved, _ := bytes.Cut(all, []byte("\r\n\r\n"))
		require.EqualValues(t, len(saved), length, "only the length shows whether a download is whole")
		_, body, err := ReadSnapshotFile(bytes.NewReader(saved))
		require.NoError(t, err)
		_, err = io.Copy(io.Discard, body)
		require.NoError(t, err)
	}
}

func TestDownloadThatFailsBeforeItsHeaderHasNoLength(t *testing.T) {
	file, in := io.Pipe()
	in.CloseWithError(errNoMemoryForCopy)
	whole, _, err := withLength(file)
	require.ErrorIs(t, err, errNoMemoryForCopy)
	require.Nil(t, whole)
}
