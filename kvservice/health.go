package kvservice

import (
	"cmp"
	"fmt"
	"io"
	"time"

	"github.com/valyala/fasthttp"

	"raftkv/api"
	"raftkv/raft"
)

// The paths for monitoring. They answer GET and HEAD in plain text, also before the server
// has read its log.
const (
	pathMetrics = "/metrics"
	pathLive    = "/livez"
	pathReady   = "/readyz"
)

// stuckAfter is how long one round of the server's loop, or one entry of the store, can take
// before /livez fails. A new process would have the same slow disk, so a restart helps only
// after a long time.
const stuckAfter = 30 * time.Second

// readyLag is how many committed entries a ready server can still have to apply.
const readyLag = 1024

// serveHealth serves the paths for monitoring. It reports whether path was one of them.
func (s *KVService) serveHealth(out *fasthttp.RequestCtx, path string) bool {
	var check func() (problem string)
	switch path {
	case pathMetrics:
	case pathLive:
		check = s.livenessError
	case pathReady:
		check = s.readinessError
	default:
		return false
	}
	if !out.IsGet() && !out.IsHead() {
		out.Response.Header.Set("Allow", "GET, HEAD")
		writeJSON(out, encode(api.Refuse(api.StatusBadMethod, fmt.Sprintf("%s takes GET, not %s", path, out.Method()))))
		return true
	}
	if check == nil {
		s.metrics.write(out)
		return true
	}
	out.Response.Header.Set("Cache-Control", "no-store")
	problem := check()
	if problem != "" {
		out.SetStatusCode(fasthttp.StatusServiceUnavailable)
	}
	out.SetBodyString(cmp.Or(problem, "ok") + "\n")
	return true
}

// livenessError says why this process should be restarted; "" if it should not. A missing
// leader or majority is no reason, because a restart does not help.
func (s *KVService) livenessError() string {
	if !isClosed(s.attached) {
		return "" // the server is still starting
	}
	if busy := s.raft.Busy(); busy > stuckAfter {
		return fmt.Sprintf("the server's loop has been stuck for %v; check the disk", busy.Round(time.Second))
	}
	if began := time.Duration(s.applyingSince.Load()); began != 0 && time.Since(s.start)-began > stuckAfter {
		return fmt.Sprintf(
			"the store has been applying one entry for %v", (time.Since(s.start) - began).Round(time.Second))
	}
	return ""
}

// advancing reads a snapshot, and counts each read as progress. A large snapshot can take longer
// than stuckAfter, and a restart would only begin it again.
type advancing struct {
	s        *KVService
	snapshot io.Reader
}

func (a advancing) Read(b []byte) (int, error) {
	a.s.applyingSince.Store(int64(a.s.now()))
	return a.snapshot.Read(b)
}

// readinessError says why clients should use another server; "" if they can use this one.
func (s *KVService) readinessError() string {
	if reason := s.waitsFor.Load(); reason != nil {
		return *reason
	}
	if !isClosed(s.attached) {
		return "starting: reading the log"
	}
	if s.stopping.Load() || isClosed(s.stopped) {
		return "stopping"
	}
	if problem := s.livenessError(); problem != "" {
		return problem
	}
	now := s.raft.Status()
	if problem, _ := s.membershipError(now); problem != "" {
		return problem
	}
	if now.LeaderID == raft.None {
		return "no leader: an election is in progress, or too few servers can be reached"
	}
	s.mu.Lock()
	applied, ready := s.replica.Store().AppliedIndex(), s.replica.Ready()
	s.mu.Unlock()
	if committed, ok := s.raft.CaughtUp(applied, readyLag); !ok {
		return fmt.Sprintf("not caught up: applied up to index %d of at least %d", applied, committed)
	}
	if now.LeaderID == s.config.ID && !ready {
		return "this server leads, but is still applying older entries"
	}
	return ""
}
