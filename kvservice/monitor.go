package kvservice

import (
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync/atomic"
	"time"

	"github.com/valyala/fasthttp"

	"raftkv/api"
)

// Monitor answers /livez, /readyz and /metrics in two cases that a Node does not cover: at the address
// for clients while [Start] has not started the node yet, and at an optional second address. Any
// goroutine can call its methods.
type Monitor struct {
	standIn *KVService                // a service that never runs, so it reports live but not ready
	service atomic.Pointer[KVService] // the service that answers: standIn before Start, and then the node's service

	clients net.Listener
	early   *monitorServer // serves the address for clients until Start; nil if clients is not a *net.TCPListener
	second  *monitorServer // nil without a second address
}

// NewMonitor listens at config.HTTPAddr, with config.TLS, and answers health checks there until Start.
// This keeps a supervisor from killing a server that waits before Start, for example in AwaitFounding.
// Until Start, all other requests get Busy.
//
// NewMonitor sets config.HTTPListener. If the caller has already set that field, the monitor can answer
// before Start only if the listener is a *net.TCPListener. Pass the same config to Start, once.
//
// If metricsAddr is not "", the monitor also serves /livez, /readyz and /metrics, and nothing else, at
// that host:port. It uses plain HTTP without authentication there, even if config.TLS is set.
//
// Call Close when the node has ended, or if it does not start.
func NewMonitor(config *NodeConfig, metricsAddr string) (*Monitor, error) {
	clients, err := config.listenForClients()
	if err != nil {
		return nil, err
	}
	m := &Monitor{standIn: New(Config{ID: config.ID, Logger: config.Logger}), clients: clients}
	m.service.Store(m.standIn)
	m.Waiting("starting")
	if metricsAddr != "" {
		second, err := net.Listen("tcp", metricsAddr)
		if err != nil {
			clients.Close()
			return nil, fmt.Errorf("cannot listen for health checks and metrics at %s: %w", metricsAddr, err)
		}
		m.second = m.serve(second, api.StatusNotFound, "this address serves only /livez, /readyz and /metrics")
	}
	if tcp, ok := clients.(*net.TCPListener); ok {
		var early net.Listener = lentListener{tcp}
		if config.TLS != nil {
			early = tls.NewListener(early, config.TLS)
		}
		m.early = m.serve(early, api.StatusBusy, "this server is starting; this attempt did nothing; try again after a pause, or ask another server")
	}
	config.HTTPListener, config.monitor = clients, m
	return m, nil
}

// Waiting sets the reason that /readyz gives for not being ready, until Start.
func (m *Monitor) Waiting(reason string) { m.standIn.waitsFor.Store(&reason) }

// MetricsAddr returns where the second address listens, or "" if there is none.
func (m *Monitor) MetricsAddr() string {
	if m.second == nil {
		return ""
	}
	return m.second.listener.Addr().String()
}

// Close closes both addresses.
func (m *Monitor) Close() {
	for _, server := range []*monitorServer{m.early, m.second} {
		if server != nil {
			server.stopAccepting()
			server.listener.closeConns()
		}
	}
	m.clients.Close()
}

// handOver passes the address for clients on to the node that runs s. The port stays open, and
// connections that were already accepted still get their answers, so no health check fails during the
// switch.
func (m *Monitor) handOver(s *KVService) {
	m.service.Store(s)
	if tcp, ok := m.clients.(*net.TCPListener); ok {
		m.early.stopAccepting()
		_ = tcp.SetDeadline(time.Time{}) // fails only after Close
	}
}

// monitorServer serves one address of a Monitor.
type monitorServer struct {
	listener *clientListener
	ended    chan struct{} // closed when the server accepts no more connections
}

// serve answers the paths for monitoring, and refuses all other paths with this status and text.
func (m *Monitor) serve(listener net.Listener, status api.Status, text string) *monitorServer {
	server := &monitorServer{newClientListener(listener, reserveConns, 0), make(chan struct{})}
	http := newHTTPServer(m.standIn, defaultTimeouts)
	http.DisableKeepalive = true // an idle connection would occupy one of the few connection slots
	http.ExpectHandler, http.HeaderReceived = nil, nil
	http.Handler = func(out *fasthttp.RequestCtx) {
		if !m.service.Load().serveHealth(out, strings.TrimSuffix(string(out.URI().PathOriginal()), "/")) {
			dropBody(out)
			writeJSON(out, encode(api.Refuse(status, text)))
		}
	}
	go func() {
		defer close(server.ended)
		if err := http.Serve(server.listener); err != nil {
			m.standIn.config.Logger.Error("cannot serve health checks", slog.Any("err", err))
		}
	}()
	return server
}

func (s *monitorServer) stopAccepting() {
	s.listener.Close()
	<-s.ended
}

// lentListener is a listener whose Close only interrupts Accept. The port stays open.
type lentListener struct{ *net.TCPListener }

func (l lentListener) Close() error { return l.SetDeadline(time.Unix(1, 0)) }
