package main

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"time"

	"raftkv/internal/bench/peers/internal/fleet"
	"raftkv/internal/bench/peers/internal/relay"
	"raftkv/internal/bench/peers/internal/requests"
)

// distance is the network latency between the servers of a cluster. The zero value means loopback
// without added latency.
type distance struct {
	roundTrip time.Duration // the requested round-trip time
	measured  time.Duration // the round-trip time through the relay, measured before the servers start
	relay     *fleet.Fleet  // empty on loopback
}

// separate adds network latency between the servers: it starts a relay, and makes the servers reach
// each other through it. The relay is a separate process, so that the goroutines of the clients do
// not delay it.
func (c *cluster) separate(ctx context.Context, roundTrip time.Duration) error {
	addresses, err := fleet.Addresses(nodes + 1)
	if err != nil {
		return err
	}
	echo, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	defer echo.Close()
	go relay.Echo(echo)
	c.place.Peers = addresses[:nodes]
	command := []string{filepath.Join(c.place.Programs, "relay"), "--round-trip", roundTrip.String()}
	for i, peer := range c.place.Peers {
		command = append(command, peer+"="+c.place.Listens[i])
	}
	command = append(command, addresses[nodes]+"="+echo.Addr().String()) // this route comes last, so when it answers, all routes are listening
	dir := filepath.Join(c.dir, "relay")
	if err := os.Mkdir(dir, 0o755); err != nil {
		return err
	}
	started, err := fleet.Start(dir, [][]string{command})
	if err != nil {
		return err
	}
	c.relay, c.roundTrip = started, roundTrip
	for limit := time.Now().Add(10 * time.Second); ; {
		if c.measured, err = relay.Measure(addresses[nodes]); err == nil {
			return nil
		}
		if time.Now().After(limit) || pause(ctx, 10*time.Millisecond) != nil {
			return fmt.Errorf("the relay does not answer: %w; it said: %s", err, c.relay.Output(0))
		}
	}
}

// checkDistance fails if a write was answered in less than one round trip. That means that the
// servers have bypassed the relay, or have not waited for a majority. Reads are not checked, because
// hashicorp/raft can confirm a read with a heartbeat that was sent before the read arrived.
func (c *cluster) checkDistance(k kind, times []requests.Times) error {
	if c.roundTrip == 0 || k.op() == requests.Get {
		return nil
	}
	for _, t := range times {
		if took := t.Answered.Sub(t.Sent); took < c.roundTrip {
			return fmt.Errorf("%s answered a %s in %v, but a round trip between its servers takes %v", c.Name, k.name, took, c.roundTrip)
		}
	}
	return nil
}
