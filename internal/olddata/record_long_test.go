//go:build long

package olddata

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/api"
)

// recording is the content of expected.json. It keeps the answers as the release gave them, because decoding them
// into an [answer] would silently drop any field that is new.
type recording struct {
	fixture
	Repeats []recordedRequest // hides fixture.Repeats
}

type recordedRequest struct {
	Name, Path, IdempotencyKey string
	Body                       json.RawMessage
	Answer                     rawAnswer
}

type rawAnswer map[string]json.RawMessage

// record runs a cluster of a release, and returns a folder with the files that the package comment describes.
func record(t *testing.T, released program, basePort int) (dir string) {
	c := newCluster(t, released, basePort)
	r := recording{Repeats: c.makeHistory()}
	c.leavePendingWrite()
	c.cli("snapshot", "save", "backup.snap")
	c.cli("check")

	addr := c.httpAddr(1)
	r.BasePort, r.Voters = basePort, []uint64{1, 2, 4}
	r.Cluster = c.status(1).Cluster
	r.Keys, r.Settings = storedKeys(t, addr), settingsOf(t, addr)
	c.stop(r.Voters...)

	dir = t.TempDir()
	for _, name := range []string{"backup.snap", "session.json"} {
		require.NoError(t, os.Rename(filepath.Join(c.dir, name), filepath.Join(dir, name)))
	}
	for _, id := range r.Voters {
		name := fmt.Sprint("server-", id)
		require.NoError(t, os.CopyFS(filepath.Join(dir, name), os.DirFS(filepath.Join(c.dir, name))))
	}

	// Later releases must give the answers that this release gives after a restart.
	for _, id := range r.Voters {
		c.start(id)
		c.status(id)
	}
	for i, request := range r.Repeats {
		r.Repeats[i].Answer = ask[rawAnswer](t, addr, request.Path, request.IdempotencyKey, request.Body)
		r.Repeats[i].Answer.dropHints(t)
	}
	require.Equal(t, r.Keys, storedKeys(t, addr), "the restart or a retried request has changed the store")
	r.NextVersion = nextVersion(t, addr)
	c.stop(r.Voters...)

	expected, err := json.MarshalIndent(r, "", " ")
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "expected.json"), expected, 0o600))
	return dir
}

// makeHistory starts a new cluster and runs the workload three times. The first round ends up in both snapshots,
// the second only in server 2's, and the third only in the logs. It returns the requests that a client could retry.
func (c *cluster) makeHistory() []recordedRequest {
	for id := uint64(1); id <= 3; id++ {
		c.start(id, "--cluster", fmt.Sprintf("1=%s,2=%s,3=%s", c.raftAddr(1), c.raftAddr(2), c.raftAddr(3)))
	}
	c.await("the new cluster to switch formats", func() bool { return c.status(1).Format > api.FormatFirst })
	requests := runWorkload(c, "snapshot")
	c.post(1, api.PathAdminSnapshot, `{}`)
	requests = append(requests, runWorkload(c, "between")...)
	c.post(2, api.PathAdminSnapshot, `{}`)

	c.start(4, "--join", c.httpAddr(1))
	c.status(4)
	c.cli("member", "replace", "3=4@"+c.raftAddr(4))
	c.stop(3)
	return append(requests, runWorkload(c, "log")...)
}

// await polls until a condition holds.
func (c *cluster) await(what string, condition func() bool) {
	c.t.Helper()
	for deadline := time.Now().Add(time.Minute); !condition(); time.Sleep(20 * time.Millisecond) {
		require.True(c.t, time.Now().Before(deadline), "waited a minute for %s", what)
	}
}

// leavePendingWrite leaves session.json with a write that the cluster has applied. A proxy withholds the
// response and kills the client, so the client never learns the outcome.
func (c *cluster) leavePendingWrite() {
	c.cli("leader", "transfer", "1") // a follower would send the client to the leader, past the proxy
	ctx, killClient := context.WithCancel(c.t.Context())
	defer killClient()
	clientExited := make(chan struct{})
	forward := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: c.httpAddr(1)})
	forward.ErrorLog = log.New(io.Discard, "", 0) // it would report the vanished client
	forward.ModifyResponse = func(response *http.Response) error {
		if response.Request.URL.Path == api.PathAppend && response.StatusCode == http.StatusOK {
			killClient()
			<-clientExited
		}
		return nil
	}
	proxy := httptest.NewServer(forward)
	defer proxy.Close()

	out, err := c.program.command(ctx, c.dir, "append", "pending", "once;", "--session", "session.json",
		"--endpoints", proxy.Listener.Addr().String(), "--timeout", "1m").CombinedOutput()
	close(clientExited)
	require.Error(c.t, err, "the client has bypassed the proxy, perhaps after an election; try again")
	require.Equal(c.t, "once;", c.post(1, api.PathGet, `{"Key":"pending","Consistency":"log"}`).Value, "%s", out)
}

// dropHints removes the error message and the leader's identity, which can differ in a later run.
func (a rawAnswer) dropHints(t *testing.T) {
	delete(a, "Error")
	delete(a, "Leader")
	delete(a, "LeaderHTTP")
	if a["Results"] == nil {
		return
	}
	var results []rawAnswer
	require.NoError(t, json.Unmarshal(a["Results"], &results))
	for _, result := range results {
		result.dropHints(t)
	}
	encoded, err := json.Marshal(results)
	require.NoError(t, err)
	a["Results"] = encoded
}
