//go:build long

package main

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/kvservice"
	"raftkv/raft"
)

// The gate drops every answer about several keys, although the server has carried out the request.
func TestBulkCommandsContinueWithSingleKeys(t *testing.T) {
	t.Parallel()
	records := numberedRecords(3)
	for name, c := range map[string]struct {
		before string
		step   step
	}{
		"import":  {"", step{args: "import", stdin: records, stdout: "imported 3 keys\n"}},
		"compare": {records, step{args: "import", stdin: records, stdout: "imported 0 keys; 3 existed with the same value\n"}},
		"export":  {records, step{args: "export", stdout: records}},
		"delete":  {records, step{args: "delete --prefix k/", stdout: "deleted 3 keys\n"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			g := startGatedNode(t, c.before)
			g.set(func(w http.ResponseWriter, r request, forward func() (int, []byte)) {
				code, body := forward()
				if strings.Count(string(body), `"RespStatus"`) > 2 || strings.Count(string(body), `"Key"`) > 2 {
					<-t.Context().Done()
					return
				}
				pass(w, func() (int, []byte) { return code, body })
			})
			c.step.args += " --timeout 1s"
			newShell(t, g.URL).expect(c.step)
		})
	}
}

// throttledLink is a TCP proxy. In each direction, all its connections share one rate limit.
type throttledLink struct {
	bytesPerSecond int

	mu        sync.Mutex
	busyUntil [2]time.Time // for each direction
}

// startNodeBehind starts a server that advertises the address of a proxy, and returns the server's own
// address. If the server advertised its own address, a client would bypass the proxy after a timeout.
func startNodeBehind(t *testing.T, proxy string) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	n, err := kvservice.Start(kvservice.NodeConfig{
		ID: 1, Data: t.TempDir(), HTTPListener: listener, AdvertiseHTTP: proxy, RaftAddr: "127.0.0.1:0",
		Members: map[raft.ServerID]string{1: "127.0.0.1:0"}, ElectionTimeout: 20 * time.Millisecond,
	})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, n.Stop()) })
	return listener.Addr().String()
}

// startGatedNode starts a server that holds records and that clients reach only through the gate.
func startGatedNode(t *testing.T, records string) *gate {
	g := newGate(t, "")
	g.setTarget(startNodeBehind(t, hostPort(g.URL)))
	require.Zero(t, newShell(t, g.URL).runWith(records, "import").code)
	return g
}

// startThrottledNode starts a server that holds records, and returns the address of a throttledLink to it.
func startThrottledNode(t *testing.T, records string, bytesPerSecond int) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { _ = listener.Close() })
	target := startNodeBehind(t, listener.Addr().String())
	require.Zero(t, newShell(t, target).runWith(records, "import").code)
	link := &throttledLink{bytesPerSecond: bytesPerSecond}
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			server, err := net.Dial("tcp", target)
			if err != nil {
				_ = client.Close()
				continue
			}
			go link.copy(0, server, client)
			go link.copy(1, client, server)
		}
	}()
	return listener.Addr().String()
}

func (l *throttledLink) copy(direction int, to, from net.Conn) {
	defer to.Close()
	defer from.Close()
	_, _ = io.CopyBuffer(writerFunc(func(packet []byte) (int, error) {
		l.mu.Lock()
		end := &l.busyUntil[direction]
		*end = time.Now().Add(max(time.Until(*end), 0) + time.Duration(len(packet))*time.Second/time.Duration(l.bytesPerSecond))
		wait := time.Until(*end)
		l.mu.Unlock()
		time.Sleep(wait)
		return to.Write(packet)
	}), struct{ io.Reader }{from}, make([]byte, 8<<10)) // the struct hides WriteTo, which would use its own buffer
}

// Each key needs three seconds on the link, which is longer than --timeout.
func TestSystemBulkCommandsOverAThrottledLink(t *testing.T) {
	t.Parallel()
	const bytesPerSecond = 300_000
	value := strings.Repeat("v", 3*bytesPerSecond)
	records := fmt.Sprintf(`{"Key":"k/1","Value":%[1]q}`+"\n"+`{"Key":"k/2","Value":%[1]q}`+"\n", value)
	for name, c := range map[string]struct {
		before string
		step   step
	}{
		"import":  {"", step{args: "import", stdin: records, stdout: "imported 2 keys\n"}},
		"compare": {records, step{args: "import", stdin: records, stdout: "imported 0 keys; 2 existed with the same value\n"}},
		"export":  {records, step{args: "export", stdout: records}},
		"scan":    {records, step{args: "scan --all", stdout: "k/1\t" + value + "\nk/2\t" + value + "\n"}},
		"delete":  {records, step{args: "delete --prefix k/", stdout: "deleted 2 keys\n"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c.step.args += " --timeout 2s"
			newShell(t, startThrottledNode(t, c.before, bytesPerSecond)).expect(c.step)
		})
	}
}

// The cluster stops answering in the middle of an import, so the long wait for a slow link must not apply.
func TestSystemImportGivesUpWhenTheClusterIsSilent(t *testing.T) {
	t.Parallel()
	g := startGatedNode(t, "")
	g.set(func(w http.ResponseWriter, r request, forward func() (int, []byte)) {
		if isWrite(r.path) || r.path == api.PathBatch {
			<-t.Context().Done()
			return
		}
		pass(w, forward)
	})
	got := newShell(t, g.URL).runWith(numberedRecords(3), "import", "--timeout", "2s")
	require.Equal(t, api.ExitUnknown, got.code)
	require.Contains(t, got.stderr, "no result in time")
}
