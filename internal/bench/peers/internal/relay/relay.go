// Package relay adds network latency between programs on one machine. [Serve] forwards TCP
// connections and delays their bytes, and [Measure] says how long a round trip really takes.
//
// A relay loses nothing and does not limit the bandwidth. It does not parse any protocol, so it
// treats all systems alike. It delays only the data, and not the opening or the closing of a
// connection.
package relay

import (
	"bytes"
	"errors"
	"io"
	"net"
	"slices"
	"sync"
	"time"
)

// Serve forwards each connection of l to target, and holds every byte for half of roundTrip in each
// direction. It returns when l fails or is closed.
func Serve(l net.Listener, target string, roundTrip time.Duration) error {
	for {
		caller, err := l.Accept()
		if err != nil {
			return err
		}
		go connect(caller, target, roundTrip/2)
	}
}

func connect(caller net.Conn, target string, delay time.Duration) {
	defer caller.Close()
	callee, err := net.Dial("tcp", target)
	if err != nil {
		return // the caller sees a closed connection, and tries again
	}
	defer callee.Close()
	var both sync.WaitGroup
	both.Go(func() { pass(callee, caller, delay) })
	pass(caller, callee, delay)
	both.Wait()
}

// piece is the data of one read, which waits until it is due.
type piece struct {
	due  time.Time
	data []byte
}

const (
	pieceBytes = 256 << 10
	pieces     = 4096 // the most pieces in flight in one direction; far more than a server sends in a round trip
)

// pass copies one direction of a connection until it ends, and then closes the destination. It keeps
// reading while earlier pieces wait, so that their delays do not add up.
func pass(to, from net.Conn, delay time.Duration) {
	queue := make(chan piece, pieces)
	go func() {
		defer close(queue)
		buffer := make([]byte, pieceBytes)
		for {
			n, err := from.Read(buffer)
			if err != nil {
				return
			}
			queue <- piece{time.Now().Add(delay), bytes.Clone(buffer[:n])}
		}
	}()
	deliver(to, queue)
	to.Close() // this ends the copy in the other direction, which then closes the other connection
	for range queue {
	}
}

// deliver writes each piece when it is due, until the queue ends or something fails.
func deliver(to net.Conn, queue <-chan piece) {
	t, err := newTimer()
	if err != nil {
		return
	}
	defer t.Close()
	for p := range queue {
		if t.sleepUntil(p.due) != nil {
			return
		}
		if _, err := to.Write(p.data); err != nil {
			return
		}
	}
}

// Echo sends back what each connection of l sends. It returns when l fails or is closed.
func Echo(l net.Listener) {
	for {
		c, err := l.Accept()
		if err != nil {
			return
		}
		go func() {
			defer c.Close()
			_, _ = io.Copy(c, c) // the other end notices a failure
		}()
	}
}

// Measure returns the median time of some round trips to addr, where a relay leads to an [Echo].
func Measure(addr string) (time.Duration, error) {
	c, err := net.Dial("tcp", addr)
	if err != nil {
		return 0, err
	}
	defer c.Close()
	c.SetDeadline(time.Now().Add(time.Minute))
	took := make([]time.Duration, 11)
	for i := range took {
		sent, b := time.Now(), []byte{0}
		_, writeErr := c.Write(b)
		_, readErr := c.Read(b)
		if err := errors.Join(writeErr, readErr); err != nil {
			return 0, err
		}
		took[i] = time.Since(sent)
	}
	slices.Sort(took)
	return took[len(took)/2], nil
}
