package kvtest

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"time"

	"raftkv/api"
)

// The servers need time to notice that a fault has begun or ended. This file waits for that.

// awaitDisks waits until the leader accepts or refuses writes as the disks require. Without a majority
// no write is answered, so then there is nothing to wait for.
func (c *Cluster) awaitDisks() {
	c.t.Helper()
	c.await("the leader has not learned which disks are full", func() bool {
		working, leader := c.working(), c.leader()
		if len(working) < majority {
			return true
		}
		// A follower checks its disk when the leader asks, and the leader when it gets a write.
		if leader == nil || slices.ContainsFunc(working, func(s *server) bool { return s != leader && s.diskChanged.Load() }) {
			return false
		}
		want := api.StatusConditionFailed
		c.locked(func() {
			if withSpace := slices.DeleteFunc(working, func(s *server) bool { return s.full }); leader.full || len(withSpace) < majority {
				want = api.StatusDiskFull
			}
		})
		return leader.tryWrite() == want
	})
}

// tryWrite gives the server a put that changes nothing, because its condition is false. The put does
// not pass the clients' network, so no fault hits it and no report shows it.
func (s *server) tryWrite() api.Status {
	p := s.process.Load()
	if p == nil {
		return ""
	}
	const put = `{"Key": "kvtest", "Value": "never", "IfVersion": 9007199254740991}`
	request := httptest.NewRequest(http.MethodPost, "http://"+s.http.Addr().String()+api.PathPut, strings.NewReader(put))
	request.Header.Set("Content-Type", "application/json")
	answer := httptest.NewRecorder()
	p.service.HTTPHandler().ServeHTTP(answer, request)
	var response api.PutResponse
	_ = api.DecodeResponse(answer.Body.Bytes(), &response) // an unreadable answer has no status
	return response.RespStatus
}

// awaitSentWrites waits until the servers have answered the writes that the clients have sent so far.
func (c *Cluster) awaitSentWrites() {
	c.t.Helper()
	time.Sleep(longestLatency) // in virtual time, everything that was in flight has then arrived
	writes := c.unansweredWrites()
	c.await("the delayed writes have not been answered", func() bool {
		return !slices.ContainsFunc(c.unansweredWrites(), func(write *call) bool { return slices.Contains(writes, write) })
	})
}

func (c *Cluster) unansweredWrites() (writes []*call) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, s := range c.servers {
		for conn := range s.conns {
			if call := conn.unanswered.Load(); call != nil && call.isWrite() {
				writes = append(writes, call)
			}
		}
	}
	return writes
}

// awaitFollowers waits until all servers have committed what the leader has committed so far.
func (c *Cluster) awaitFollowers() {
	c.t.Helper()
	committed := c.server(c.Leader()).status().CommitIndex
	c.await("the servers have not caught up", func() bool {
		return !slices.ContainsFunc(c.servers, func(s *server) bool { return s.status().CommitIndex < committed })
	})
}
