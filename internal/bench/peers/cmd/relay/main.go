// Command relay stands between the servers of a cluster, and delays what they send to each other.
//
//	relay --round-trip 20ms LISTEN=TARGET…
package main

import (
	"flag"
	"log"
	"net"
	"runtime"
	"strings"

	"raftkv/internal/bench/peers/internal/relay"
)

func main() {
	roundTrip := flag.Duration("round-trip", 0, "the delay of both directions together")
	flag.Parse()
	if flag.NArg() == 0 {
		log.Fatal("give one LISTEN=TARGET or more")
	}
	runtime.GOMAXPROCS(1) // more threads would spin in search of work, and take CPU time from the servers
	failed := make(chan error)
	for _, route := range flag.Args() {
		addr, target, ok := strings.Cut(route, "=")
		if !ok {
			log.Fatalf("invalid route %q; use LISTEN=TARGET", route)
		}
		l, err := net.Listen("tcp", addr)
		if err != nil {
			log.Fatal(err)
		}
		go func() { failed <- relay.Serve(l, target, *roundTrip) }()
	}
	log.Fatal(<-failed)
}
