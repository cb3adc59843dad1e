// Package node has what the programs of the tutorial's eight parts share: the command line, the
// ports, terminal input and output, and storage in a file. The program of a part is in that part's
// folder serve.
//
// Start reading at [Start], then read [Storage]. Each part declares its own types, such as
// ServerID, so this package takes them as type parameters and imports no part.
package node

import (
	"errors"
	"flag"
	"fmt"
	"log"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"
)

// The number of the first part that has each feature. The features determine which flags a program
// has and which fields its requests have.
const (
	firstWithHTTP       = 4
	firstWithIdentity   = 5
	firstWithMembership = 8
)

// Node is one server of a cluster on this machine. ID is the ServerID of the part.
type Node[ID ~uint64] struct {
	ID              ID
	Peers           map[ID]string // the addresses of the other servers
	ElectionTimeout time.Duration
	Listener        net.Listener // for the other servers
	HTTPListener    net.Listener // for clients; nil before part 4

	part     int
	ports    []int // the Raft ports of servers 1, 2 and so on
	httpPort int
}

// Start reads the command line of a part's program, and opens the ports. If that fails,
// Start prints the reason and ends the process.
func Start[ID ~uint64](part int) *Node[ID] {
	log.SetOutput(os.Stdout)
	log.SetFlags(log.Ltime)
	n, err := parse[ID](part, os.Args[1:])
	Check(err)
	n.Listener = listen(n.ports[n.ID-1], "give all servers other ports with -ports")
	log.Printf("server %d of part %d is process %d", n.ID, part, os.Getpid())
	if part >= firstWithHTTP {
		n.HTTPListener = listen(n.httpPort, "choose another port with -http")
		log.Printf("clients connect to http://%s", n.HTTPListener.Addr())
	}
	return n
}

// Check prints err and ends the process, unless err is nil.
func Check(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// parse returns the Node that the arguments describe, without its listeners. Each part has
// its own default ports, so that a forgotten server cannot join the cluster of another part.
func parse[ID ~uint64](part int, args []string) (*Node[ID], error) {
	n := &Node[ID]{part: part, Peers: map[ID]string{}}
	base := 7000 + 100*part
	defaults := fmt.Sprintf("%d,%d,%d", base+11, base+12, base+13)
	if part >= firstWithMembership {
		defaults += fmt.Sprintf(",%d,%d", base+14, base+15) // for servers that join later
	}

	flags := flag.NewFlagSet("serve", flag.ExitOnError)
	flags.Usage = func() {
		fmt.Fprintln(os.Stderr, "Usage: serve ID [flags]\nStart the servers 1, 2 and 3, each in its own terminal.")
		flags.PrintDefaults()
	}
	ports := flags.String("ports", defaults, "the Raft ports of the servers 1, 2, 3 and so on; give each server the same `list`")
	flags.DurationVar(&n.ElectionTimeout, "timeout", time.Second, "the minimum election timeout")
	if part >= firstWithHTTP {
		flags.IntVar(&n.httpPort, "http", 0, fmt.Sprintf("the `port` for clients (default %d + ID)", base))
	}
	// The flags can stand before or after the id. After an error, Parse ends the process.
	Check(flags.Parse(args))
	if flags.NArg() == 0 {
		return nil, errors.New("the server id is missing; start the servers 1, 2 and 3, each in its own terminal")
	}
	name := flags.Arg(0)
	Check(flags.Parse(flags.Args()[1:]))
	if flags.NArg() > 0 {
		return nil, fmt.Errorf("unexpected argument %q; start each server in its own terminal", flags.Arg(0))
	}

	for word := range strings.SplitSeq(*ports, ",") {
		port, err := strconv.ParseUint(word, 10, 16)
		if err != nil || port == 0 || slices.Contains(n.ports, int(port)) {
			return nil, fmt.Errorf("invalid port %q in -ports; use different numbers from 1 to 65535", word)
		}
		n.ports = append(n.ports, int(port))
	}
	if len(n.ports) < 3 {
		return nil, fmt.Errorf("-ports %s is too short; name at least three ports", *ports)
	}
	if n.ElectionTimeout < time.Millisecond {
		return nil, fmt.Errorf("-timeout %v is too short; use at least 1ms", n.ElectionTimeout)
	}
	id, err := strconv.Atoi(name)
	if err != nil || id < 1 || id > len(n.ports) {
		return nil, fmt.Errorf("invalid server id %q; use a number from 1 to %d", name, len(n.ports))
	}
	n.ID = ID(id)
	for i, port := range n.ports {
		if i+1 != id {
			n.Peers[ID(i+1)] = address(port)
		}
	}
	if n.httpPort == 0 {
		n.httpPort = base + id
	}
	return n, nil
}

// address returns a loopback address, because the servers do not authenticate their peers or clients.
func address(port int) string { return "127.0.0.1:" + strconv.Itoa(port) }

func listen(port int, advice string) net.Listener {
	listener, err := net.Listen("tcp", address(port))
	if err != nil {
		Check(fmt.Errorf("%w\nIf this server is already running, stop it first. Otherwise %s", err, advice))
	}
	return listener
}
