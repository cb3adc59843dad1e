package kvservice

import (
	"crypto/tls"
	"runtime/debug"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/common/expfmt"
	"github.com/valyala/fasthttp"

	"raftkv/api"
	"raftkv/internal/kv/release"
	"raftkv/kvservice/store"
	"raftkv/once"
	"raftkv/raft"
	"raftkv/raft/certs"
)

// metrics are the counters of one service, in a registry of its own. docs/operate.md
// lists the names. What the service knows at any time is not counted here, but read
// when Prometheus asks (see state). All values of labels come from fixed lists.
type metrics struct {
	registry *prometheus.Registry

	requests       *prometheus.CounterVec   // by path and RespStatus
	requestSeconds *prometheus.HistogramVec // by path
	inFlight       prometheus.Gauge
	forwarded      *prometheus.CounterVec // by direction
	ended          *prometheus.CounterVec // sessions, by reason

	// Counters that are needed for each request or entry. To look up a counter by its
	// labels takes longer than to count, so this is done once. It also lets the first
	// event of a kind show as an increase.
	paths   map[string]pathCounters
	reads   map[api.Consistency]prometheus.Counter
	applied map[store.Event]prometheus.Counter

	commitLatency   prometheus.Histogram // in milliseconds; the name is given
	staleReads      prometheus.Counter
	premature       prometheus.Counter
	expiredKeys     prometheus.Counter
	leaderChanges   prometheus.Counter
	snapshotSeconds prometheus.Histogram
	saveSeconds     prometheus.Histogram
}

// pathCounters are the counters of one path.
type pathCounters struct {
	ok      prometheus.Counter // if its RespStatus is OK
	seconds prometheus.Observer
}

// The values of the label direction.
const (
	forwardedOut = "out" // to the leader
	forwardedIn  = "in"  // from another server
)

// The values of the label reason.
const (
	endedExpired = "expired"
	endedEvicted = "evicted"
)

var (
	// From an answer out of memory to the longest request.
	secondsBuckets = []float64{.0005, .001, .002, .005, .01, .02, .05, .1, .2, .5, 1, 2, 5, 10}

	millisBuckets = []float64{.5, 1, 2, 5, 10, 20, 50, 100, 200, 500, 1000, 2000, 5000, 10000}
)

func newMetrics(s *KVService) *metrics {
	m := &metrics{
		registry: prometheus.NewRegistry(),
		paths:    map[string]pathCounters{},
		reads:    map[api.Consistency]prometheus.Counter{},
		applied:  map[store.Event]prometheus.Counter{},

		requests: newCounterVec("raftkv_requests_total",
			"Client requests answered, by path and RespStatus, counted on the server that the client asked. "+
				"Health checks and /metrics are not counted.", "path", "status"),
		requestSeconds: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name: "raftkv_request_duration_seconds", Help: "Time from a client's request to its response.", Buckets: secondsBuckets,
		}, []string{"path"}),
		inFlight: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "raftkv_requests_in_flight", Help: "Client requests in flight.",
		}),
		forwarded: newCounterVec(
			"raftkv_forwarded_requests_total",
			"Requests forwarded to the leader (out) or received from another server (in).", "direction"),
		ended: newCounterVec(
			"raftkv_sessions_ended_total",
			"Sessions and Idempotency-Keys dropped since the start, by reason: "+
				"expired (unused for the retention) or evicted (the session table was full).", "reason"),

		commitLatency: newHistogram("dedup_commit_latency_ms",
			"Milliseconds from giving a command to Raft until it was applied, on the server that "+
				"submitted it.", millisBuckets),
		staleReads: newCounter("dedup_stale_read_total",
			"Reads that were answered from this server's state without asking the leader."),
		premature: newCounter(
			"dedup_premature_eviction_total",
			"Writes without a session (expired, evicted, closed or unknown), as applied here since the start."),
		expiredKeys: newCounter("raftkv_expired_keys_total", "Keys whose TTL has expired since the start, including those in the replayed log."),
		leaderChanges: newCounter(
			"raft_leader_changes_total", "Leader changes that this server has seen since it started."),
		snapshotSeconds: newHistogram(
			"raftkv_snapshot_duration_seconds", "Time to write a snapshot of the state.", secondsBuckets),
		saveSeconds: newHistogram(
			"raftkv_storage_save_duration_seconds",
			"Time of one write to the log, including its sync. One write can hold many commands.", secondsBuckets),
	}
	for _, path := range api.Paths() {
		m.paths[path] = pathCounters{m.requests.WithLabelValues(path, string(api.StatusOK)), m.requestSeconds.WithLabelValues(path)}
	}
	reads := newCounterVec("raftkv_reads_total", "Client reads, by requested consistency level.", "level")
	for _, level := range []api.Consistency{api.ConsistencyLinearizable, api.ConsistencyLease, api.ConsistencyLog, api.ConsistencyStale} {
		m.reads[level] = reads.WithLabelValues(string(level))
	}
	applied := newCounterVec(
		"raftkv_applied_commands_total",
		"Commands applied since the start, including the replayed log, by event: committed, duplicate_detected, "+
			"refused, mark (written by raftkv check) or tick (advances log time).", "event")
	for _, event := range []store.Event{store.EventCommitted, store.EventDuplicate, store.EventRefused, store.EventMark, store.EventTick} {
		m.applied[event] = applied.WithLabelValues(string(event))
	}
	// Let the first event show as an increase here, too.
	for _, reason := range []string{endedExpired, endedEvicted} {
		m.ended.WithLabelValues(reason)
	}
	m.registry.MustRegister(
		m.requests, m.requestSeconds, m.inFlight, reads, m.forwarded, applied, m.ended,
		m.commitLatency, m.staleReads, m.premature, m.expiredKeys, m.leaderChanges, m.snapshotSeconds, m.saveSeconds,
		state{s}, buildInfo(), collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
	)
	return m
}

func newCounter(name, help string) prometheus.Counter {
	return prometheus.NewCounter(prometheus.CounterOpts{Name: name, Help: help})
}

func newCounterVec(name, help string, labels ...string) *prometheus.CounterVec {
	return prometheus.NewCounterVec(prometheus.CounterOpts{Name: name, Help: help}, labels)
}

func newHistogram(name, help string, buckets []float64) prometheus.Histogram {
	return prometheus.NewHistogram(prometheus.HistogramOpts{Name: name, Help: help, Buckets: buckets})
}

// write answers with all metrics, as text.
func (m *metrics) write(out *fasthttp.RequestCtx) {
	families, err := m.registry.Gather()
	if err != nil {
		out.Error(err.Error(), fasthttp.StatusInternalServerError)
		return
	}
	format := expfmt.NewFormat(expfmt.TypeTextPlain)
	out.SetContentType(string(format))
	encoder := expfmt.NewEncoder(out, format)
	for _, family := range families {
		encoder.Encode(family) // writes to memory, so there is no error
	}
}

// saved notes how long a write to the log took.
func (m *metrics) saved(took time.Duration) { m.saveSeconds.Observe(took.Seconds()) }

// answered counts a request of a client.
func (m *metrics) answered(path string, status api.Status, took time.Duration) {
	counters, known := m.paths[path]
	if !known {
		counters.seconds = m.requestSeconds.WithLabelValues(path)
	}
	counters.seconds.Observe(took.Seconds())
	if known && status == api.StatusOK {
		counters.ok.Inc()
	} else {
		m.requests.WithLabelValues(path, string(status)).Inc()
	}
}

// buildInfo says which program runs.
func buildInfo() prometheus.Collector {
	version, revision, goVersion := release.Version(), "unknown", "unknown"
	if info, ok := debug.ReadBuildInfo(); ok {
		goVersion = info.GoVersion
		if module, _, _ := strings.Cut(info.Main.Path, "/"); module != "raftkv" && module != "" {
			version = info.Main.Version // a user's program has its own versions
		}
		for _, setting := range info.Settings {
			if setting.Key == "vcs.revision" {
				revision = setting.Value
			}
		}
	}
	g := prometheus.NewGauge(prometheus.GaugeOpts{
		Name:        "raftkv_build_info",
		Help:        "Always 1; the labels say which version is running.",
		ConstLabels: prometheus.Labels{"version": version, "revision": revision, "goversion": goVersion},
	})
	g.Set(1)
	return g
}

// state reads what the service knows when Prometheus asks.
type state struct{ s *KVService }

func gauge(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc(name, help, labels, nil)
}

var (
	gaugeRole   = gauge("raftkv_role", "1 for the role that this server has, 0 for the others.", "role")
	gaugeTerm   = gauge("raftkv_term", "This server's current term.")
	gaugeLeader = gauge("raftkv_leader_id", "The leader's id, as far as this server knows; 0 if unknown.")

	gaugeCommit   = gauge("raftkv_commit_index", "The last index that is known to be committed.")
	gaugeApplied  = gauge("raftkv_applied_index", "The last index applied to the store.")
	gaugeFirst    = gauge("raftkv_first_index", "Index of the first entry in the log.")
	gaugeLast     = gauge("raftkv_last_index", "Index of the last entry in the log.")
	gaugeSnapshot = gauge("raftkv_snapshot_index", "The last index in the newest snapshot; 0 if there is none.")
	gaugeConfig   = gauge("raftkv_configuration_index", "Index of the log entry with the current configuration.")

	gaugeForgetful = gauge("raftkv_forgetful_server",
		"On the leader: the id of a server whose data directory is an older copy; otherwise 0.")

	gaugeLogBytes      = gauge("raftkv_log_bytes", "Size of the log on disk.")
	gaugeSnapshotBytes = gauge("raftkv_snapshot_bytes", "Size of the snapshots on disk.")

	gaugeFreeBytes = gauge("raftkv_disk_free_bytes", "Free space on the disk of the data directory.")

	gaugeSessions = gauge(
		"dedup_session_table_size", "Open sessions in the deduplication table, excluding Idempotency-Keys.")
	gaugeSessionPlaces = gauge(
		"raftkv_session_places",
		"Used capacity of the session table, in records, by kind of client: issued, chosen or key.", "kind")
	gaugeResultBytes = gauge(
		"raftkv_session_result_bytes",
		"Size of the results that the session table keeps for retries.")
	gaugeKeys         = gauge("raftkv_keys", "Keys in the store.")
	gaugeWaiters      = gauge("raftkv_waiters", "Requests waiting for their log entry to be applied.")
	gaugeWaitingReads = gauge("raftkv_waiting_reads", "Reads waiting for the store to apply their read index.")
	gaugeExpiring     = gauge("raftkv_expiring_keys", "Keys that have a TTL.")
	gaugeFormat       = gauge("raftkv_format", "The format of the store: 1, or 4 after the upgrade.")
	gaugeStateBytes   = gauge("raftkv_state_bytes", "The store's estimate of its size in memory.")
	gaugeStateLimit   = gauge("raftkv_state_limit_bytes", "Store size at which this server, as leader, refuses writes that add data; 0 without a limit.")
	gaugePlacesLimit  = gauge("raftkv_session_places_limit", "Capacity of the session table for each kind of client, in records.")
	gaugeWatches      = gauge("raftkv_watches", "Open watches on this server.")
	gaugeBusy         = gauge(
		"raftkv_loop_busy_seconds",
		"How long the Raft loop has been working on its current events, including the disk write; 0 while it is idle.")
	gaugeHeard = gauge(
		"raftkv_leader_contact_age_seconds",
		"Time since this server last heard from the leader, or as the leader from a majority; absent if it has not since its start.")
	gaugePeers          = gauge("raftkv_peers", "Other servers in the configuration.")
	gaugePeersConnected = gauge("raftkv_peers_connected",
		"Other servers in the configuration that this one has a connection to.")

	gaugeCertificate = gauge("raftkv_certificate_expiry_timestamp_seconds",
		"When the certificate of this server or its CA expires, as a Unix time; 0 without certificates.")

	// Not a gauge: it only grows.
	counterRejected = gauge("raftkv_rejected_messages_total", "Messages dropped because no correct server would send them. The log names the sender.")

	gauges = []*prometheus.Desc{
		gaugeRole, gaugeTerm, gaugeLeader,
		gaugeCommit, gaugeApplied, gaugeFirst, gaugeLast, gaugeSnapshot, gaugeConfig,
		gaugeForgetful, gaugeLogBytes, gaugeSnapshotBytes, gaugeFreeBytes,
		gaugeSessions, gaugeSessionPlaces, gaugeResultBytes, gaugeKeys, gaugeWaiters, gaugeWaitingReads, gaugeBusy, gaugeHeard, gaugePeers, gaugePeersConnected,
		gaugeExpiring, gaugeFormat, gaugeStateBytes, gaugeStateLimit, gaugePlacesLimit,
		gaugeWatches, gaugeCertificate, counterRejected,
	}

	roles = []raft.CMState{raft.Follower, raft.PreCandidate, raft.Candidate, raft.Leader}
)

// Describe implements prometheus.Collector.
func (c state) Describe(descriptions chan<- *prometheus.Desc) {
	for _, f := range gauges {
		descriptions <- f
	}
}

// Collect implements prometheus.Collector. Before Run there is nothing to read.
func (c state) Collect(out chan<- prometheus.Metric) {
	s := c.s
	if !isClosed(s.attached) {
		return
	}
	put := func(f *prometheus.Desc, value float64, labels ...string) {
		out <- prometheus.MustNewConstMetric(f, prometheus.GaugeValue, value, labels...)
	}
	now := s.raft.Status()
	for _, role := range roles {
		put(gaugeRole, oneIf(role == now.State), role.String())
	}
	put(gaugeTerm, float64(now.Term))
	put(gaugeLeader, float64(now.LeaderID))
	put(gaugeCommit, float64(now.CommitIndex))
	put(gaugeFirst, float64(now.FirstIndex))
	put(gaugeLast, float64(now.LastIndex))
	put(gaugeSnapshot, float64(now.SnapshotIndex))
	put(gaugeConfig, float64(now.ConfigurationIndex))
	put(gaugeForgetful, float64(now.Forgetful))
	put(gaugeBusy, s.raft.Busy().Seconds())
	if at := lastContact(s.raft); !at.IsZero() {
		put(gaugeHeard, time.Since(at).Seconds())
	}
	log, snapshots := s.raft.DiskBytes()
	put(gaugeLogBytes, float64(log))
	put(gaugeSnapshotBytes, float64(snapshots))
	if free, known := s.raft.FreeBytes(); known {
		put(gaugeFreeBytes, float64(free))
	}

	configuration, _ := s.raft.Configuration()
	others, connected := 0, 0
	for _, id := range configuration.Members() {
		if id != s.config.ID {
			others++
			connected += int(oneIf(s.raft.Connected(id)))
		}
	}
	put(gaugeCertificate, certificateExpiry(s.config.TLS))
	out <- prometheus.MustNewConstMetric(counterRejected, prometheus.CounterValue, float64(s.raft.Rejected()))
	put(gaugePeers, float64(others))
	put(gaugePeersConnected, float64(connected))

	s.mu.Lock()
	state := s.replica.Store()
	applied, keys := state.AppliedIndex(), state.Keys()
	table := state.Sessions()
	clients, resultBytes := state.Clients(), table.ResultBytes()
	var places [once.Kinds]int
	for k := range once.Kinds {
		places[k] = table.Usage(k).Places
	}
	waiting, reads := s.replica.Waiting()
	expiring, format, stateBytes := state.Deadlines(), state.Format(), state.Bytes()
	settings, _ := state.Settings()
	watches := s.watches.Len()
	s.mu.Unlock()
	put(gaugeApplied, float64(applied))
	put(gaugeKeys, float64(keys))
	put(gaugeSessions, float64(clients))
	put(gaugeResultBytes, float64(resultBytes))
	for k, n := range places {
		put(gaugeSessionPlaces, float64(n), once.Kind(k).String())
	}
	put(gaugeWaiters, float64(waiting))
	put(gaugeWaitingReads, float64(reads))
	put(gaugeExpiring, float64(expiring))
	put(gaugeFormat, float64(format))
	put(gaugeStateBytes, float64(stateBytes))
	put(gaugeStateLimit, float64(s.config.MemoryBytes))
	put(gaugePlacesLimit, float64(settings.Places))
	put(gaugeWatches, float64(watches))
}

// lastContact returns when a server last heard from the leader, or as the leader from a majority.
func lastContact(r Raft) time.Time {
	if engine, ok := r.(contactReporter); ok {
		return engine.LastContact() // its heartbeats do not say what is committed, so Heard ignores them
	}
	at, _ := r.Heard()
	return at
}

func certificateExpiry(config *tls.Config) float64 {
	if end := certs.Expiry(config); !end.IsZero() {
		return float64(end.Unix())
	}
	return 0
}

func oneIf(b bool) float64 {
	if b {
		return 1
	}
	return 0
}
