package main

import (
	"net"
	"net/http"
	"net/http/pprof"
	"time"

	"raftkv/internal/kv/hostport"
)

// serveProfiles answers go tool pprof at http://ADDR/debug/pprof/ until the listener is closed.
// A profile shows the work of the server and slows it down, so only loopback addresses are
// allowed.
func serveProfiles(address string) (net.Listener, error) {
	host, _, err := hostport.Split(address)
	if err != nil {
		return nil, refused("invalid --pprof %q: %v; use 127.0.0.1:6060", address, err)
	}
	if ip := net.ParseIP(withoutZone(host)); ip == nil || !ip.IsLoopback() {
		return nil, refused("--pprof %q is not a loopback address; use 127.0.0.1:6060, and connect through a "+
			"tunnel from other machines", address)
	}
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return nil, refused("cannot listen on the --pprof address: %v", err)
	}
	mux := http.NewServeMux()
	mux.HandleFunc("/debug/pprof/", pprof.Index)
	mux.HandleFunc("/debug/pprof/profile", pprof.Profile)
	mux.HandleFunc("/debug/pprof/trace", pprof.Trace)
	server := &http.Server{Handler: mux, ReadHeaderTimeout: 5 * time.Second}
	go server.Serve(listener) // an error ends only the profiles
	return listener, nil
}
