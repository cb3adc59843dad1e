package raft_test

import (
	"fmt"
	"net"
	"os"
	"strings"
	"time"

	raft "raftkv/part2-commands"
)

// Three servers on loopback TCP elect a leader and commit two commands. To see each step,
// run go test -v -run Example.
func Example() {
	// Go compares the standard output with the comment at the end. If you add a print to the
	// algorithm, it must go elsewhere.
	out := os.Stdout
	os.Stdout = os.Stderr
	defer func() { os.Stdout = out }()

	listeners := map[raft.ServerID]net.Listener{}
	for id := raft.ServerID(1); id <= 3; id++ {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			panic(err)
		}
		listeners[id] = listener
	}
	var servers []*raft.Server
	var commitChans []chan raft.CommitEntry
	for id, listener := range listeners {
		peers := map[raft.ServerID]string{}
		for peerID, l := range listeners {
			if peerID != id {
				peers[peerID] = l.Addr().String()
			}
		}
		commitChan := make(chan raft.CommitEntry)
		s := raft.NewServer(id, listener, peers, commitChan)
		s.Trace = trace
		s.Serve()
		defer s.Shutdown()
		servers, commitChans = append(servers, s), append(commitChans, commitChan)
	}

	submit := func(command string) {
		for range 2000 { // 20 seconds
			time.Sleep(10 * time.Millisecond)
			for _, s := range servers {
				if s.IsLeader() {
					if _, _, err := s.Submit([]byte(command)); err == nil {
						return
					}
				}
			}
		}
	}
	submit("x=1")
	submit("x=2")
	for _, commitChan := range commitChans {
		for range 3 { // the first is the leader's empty entry
			select {
			case e := <-commitChan:
				fmt.Fprintf(out, "%d:%s ", e.Index, e.Command)
			case <-time.After(20 * time.Second):
				return
			}
		}
		fmt.Fprintln(out, "on every server")
	}
	// Output:
	// 1: 2:x=1 3:x=2 on every server
	// 1: 2:x=1 3:x=2 on every server
	// 1: 2:x=1 3:x=2 on every server
}

// trace prints one step: the server, the event, and the messages that it sends.
func trace(s raft.Status, event raft.Event, out raft.Effects) {
	what := fmt.Sprintf("%T", event)
	if m, ok := event.(raft.Message); ok {
		what = fmt.Sprintf("%d: %T%+v", m.From, m.Body, m.Body)
	}
	line := fmt.Sprintf("n%d %-9s t%d | %s |", s.ID, s.State, s.Term, what)
	for _, m := range out.Send {
		line += fmt.Sprintf(" →n%d %T%+v", m.To, m.Body, m.Body)
	}
	fmt.Fprintln(os.Stderr, strings.ReplaceAll(line, "raft.", ""))
}
