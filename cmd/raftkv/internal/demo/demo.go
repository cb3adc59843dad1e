// Package demo is raftkv demo: a cluster of processes on this machine, and a page that shows it.
//
// There are five types here. A demo starts the servers and runs the typed commands; each server is a
// child. Inside each server, a reporter prints every change. The recorder makes the frames of the page
// from these reports. The visitor is the client on the page.
package demo

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"raftkv/api"
	"raftkv/kvclient"
)

const (
	maxDemoNodes = 9
	raftPortStep = 1000 // the raft port is the HTTP port plus this

	pollEvery   = 200 * time.Millisecond
	pollTimeout = 600 * time.Millisecond // a server that takes longer counts as not answering
)

// Config says which cluster the demo runs.
type Config struct {
	Nodes      int
	BasePort   int    // HTTP port of the first server
	PagePort   int    // 0 means no page
	Dir        string // for the servers' files; "" means a temporary folder
	Duplicates string // the flag of raftkv serve

	// DefaultEndpoints are the servers that the commands ask if the user names none.
	DefaultEndpoints string

	// StatusLine describes a server as raftkv status does. If status is nil, problem says why.
	StatusLine func(endpoint string, status *api.StatusResponse, problem string) string

	// Forget is called with the cluster's ID when a demo in a temporary folder ends, and the cluster with it.
	Forget func(cluster string)
}

// demo is a running demo. One goroutine owns it and prints. Other goroutines send to its
// channels.
type demo struct {
	config     Config
	out        io.Writer
	executable string
	children   []*child // server n is children[n-1]
	endpoints  []string
	client     *kvclient.KVClient
	cuts       [][2]int
	recorder   *recorder // of the page; nil if there is none

	typed  chan string // commands from the terminal and from the page
	ended  chan ending
	views  chan view
	serves chan struct{} // gets a value when the cluster has answered a read

	cluster   string // its ID; "" until a server has answered
	ready     bool
	checking  bool   // a goroutine waits for the cluster to answer
	leader    uint64 // as last announced
	term      uint64
	answering []bool
	known     []api.StatusResponse // the last answer of each
}

type ending struct {
	child   *child
	process *exec.Cmd
}

type view struct {
	server int
	status *api.StatusResponse // nil: no answer
}

// Run runs the demo until ctx ends or in has the command quit. The servers are this program, with the
// arguments of raftkv serve. An error is one line for the user.
func Run(ctx context.Context, config Config, in io.Reader, out io.Writer) (err error) {
	// Linux kills a child when the thread that started it ends. So this goroutine keeps
	// its thread and starts all children.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	nodes, basePort, pagePort, dir, duplicates := config.Nodes, config.BasePort, config.PagePort, config.Dir, config.Duplicates
	if nodes < 1 || nodes > maxDemoNodes {
		return fmt.Errorf("invalid --nodes %d; use 1 to %d", nodes, maxDemoNodes)
	}
	if basePort < 1 || basePort+raftPortStep+nodes > 1<<16 {
		return fmt.Errorf("invalid --base-port %d; use 1 to %d", basePort, 1<<16-raftPortStep-nodes)
	}
	executable, err := os.Executable()
	if err != nil {
		return fmt.Errorf("cannot find the raftkv executable: %v", err)
	}
	if err := checkPorts(nodes, basePort); err != nil {
		return err
	}
	warnOfNeighbours(out, nodes, basePort)
	folder, removeFolder, err := demoFolder(dir)
	if err != nil {
		return fmt.Errorf("cannot create the folder: %v; choose another with --dir", err)
	}
	defer func() {
		if rmErr := removeFolder(); rmErr != nil && err == nil {
			err = fmt.Errorf("cannot remove the folder %s: %v", folder, rmErr)
		}
	}()

	ctx, stopPolling := context.WithCancel(ctx)
	d := &demo{
		config:     config,
		out:        out,
		executable: executable,
		typed:      make(chan string),
		ended:      make(chan ending),
		views:      make(chan view),
		serves:     make(chan struct{}),
		answering:  make([]bool, nodes),
		known:      make([]api.StatusResponse, nodes),
	}
	d.addChildren(nodes, basePort, folder)
	if duplicates != "" {
		for _, c := range d.children {
			c.args = append(c.args, "--duplicates", duplicates)
		}
	}
	d.client = kvclient.New(d.endpoints)
	if dir == "" {
		defer func() { config.Forget(d.cluster) }()
	}
	defer d.endChildren()
	defer d.client.Close() // before the children stop, because they wait for their clients
	defer stopPolling()

	fmt.Fprintf(d.out, "starting %d servers; their files and logs are in %s\n", nodes, folder)
	if pagePort != 0 {
		if err := d.startPage(ctx, pagePort); err != nil {
			return fmt.Errorf("cannot serve the page: %v; use --page-port 0", err)
		}
	}
	for _, c := range d.children {
		if err := c.start(executable, d.recorder.report, d.notifyEnd(ctx)); err != nil {
			return fmt.Errorf("cannot start server %d: %v", c.id, err)
		}
	}
	for i := range d.children {
		go d.poll(ctx, i)
	}
	return d.loop(ctx, in)
}

// checkPorts returns an error if the demo cannot listen on one of its ports.
func checkPorts(nodes, basePort int) error {
	for n := range nodes {
		for _, port := range []int{basePort + n, basePort + raftPortStep + n} {
			l, err := net.Listen("tcp", local(port))
			if err != nil {
				return fmt.Errorf("cannot use port %d: %v; choose other ports with --base-port", port, errors.Unwrap(err))
			}
			l.Close()
		}
	}
	return nil
}

// warnOfNeighbours names the HTTP ports at which another program answers, although the demo can listen there.
// That program listens on ::1, which is localhost, too. On macOS and Windows it can also listen on all addresses.
func warnOfNeighbours(out io.Writer, nodes, basePort int) {
	for port := basePort; port < basePort+nodes; port++ {
		for _, host := range []string{"::1", "127.0.0.1"} {
			if conn, err := net.DialTimeout("tcp", net.JoinHostPort(host, strconv.Itoa(port)), 100*time.Millisecond); err == nil {
				conn.Close()
				fmt.Fprintf(out, "warning: another program answers at localhost:%d; to reach the demo, use %s\n", port, local(port))
				break
			}
		}
	}
}

func local(port int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(port)) }

func (d *demo) addChildren(nodes, basePort int, folder string) {
	var members []string
	for n := range nodes {
		members = append(members, fmt.Sprintf("%d=%s", n+1, local(basePort+raftPortStep+n)))
	}
	name := clusterName(folder)
	for n := range nodes {
		d.children = append(d.children, &child{
			id: n + 1,
			args: []string{"serve", "--control",
				"--id", strconv.Itoa(n + 1),
				"--data", dataDir(folder, n+1),
				"--http", local(basePort + n),
				"--raft", local(basePort + raftPortStep + n),
				"--cluster", strings.Join(members, ","),
				"--cluster-name", name,
				"--unsafe-no-dir-sync", // a demo also runs in a virtual machine's shared folder
			},
			log: filepath.Join(folder, fmt.Sprintf("node-%d.log", n+1)),
		})
		d.endpoints = append(d.endpoints, "http://"+local(basePort+n))
	}
}

// notifyEnd returns a function that reports the end of a child until ctx ends.
func (d *demo) notifyEnd(ctx context.Context) func(*child, *exec.Cmd) {
	return func(c *child, process *exec.Cmd) {
		select {
		case d.ended <- ending{c, process}:
		case <-ctx.Done():
		}
	}
}

func (d *demo) endChildren() {
	for _, c := range d.children {
		if c.running() {
			c.control.Close() // all at the same time; the next loop waits for each
		}
	}
	for _, c := range d.children {
		c.end()
	}
}

// poll asks a server for its status again and again.
func (d *demo) poll(ctx context.Context, server int) {
	tick := time.NewTicker(pollEvery)
	defer tick.Stop()
	for {
		callCtx, cancel := context.WithTimeout(ctx, pollTimeout)
		status, err := d.client.Status(callCtx, d.endpoints[server])
		cancel()
		if err != nil {
			status = nil
		}
		select {
		case d.views <- view{server, status}:
		case <-ctx.Done():
			return
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

// loop shows events and runs the typed commands, until quit or a signal.
func (d *demo) loop(ctx context.Context, in io.Reader) error {
	go func() {
		lines := bufio.NewScanner(foregroundOnly(in))
		for lines.Scan() {
			select {
			case d.typed <- lines.Text():
			case <-ctx.Done():
				return
			}
		}
		// The demo goes on without input: it can run without a terminal.
	}()
	for {
		select {
		case <-ctx.Done():
			d.say("stopping the servers")
			return nil
		case line := <-d.typed:
			if d.do(ctx, strings.Fields(line)) {
				d.say("stopping the servers")
				return nil
			}
		case e := <-d.ended:
			if err := d.childEnded(e); err != nil {
				return err
			}
		case v := <-d.views:
			d.see(ctx, v)
		case <-d.serves:
			d.ready = true
			fmt.Fprintf(d.out, "ready: server %d leads; clients can use any of %s\n",
				d.leader, strings.Join(d.endpoints, ","))
			d.suggest()
		}
	}
}

func (d *demo) say(format string, args ...any) {
	fmt.Fprintf(d.out, "%s  %s\n", time.Now().Format("15:04:05.000"), fmt.Sprintf(format, args...))
}

// childEnded notes the end of a child. If a child ends before the cluster was ready, the demo
// cannot work.
func (d *demo) childEnded(e ending) error {
	if e.child.process != e.process {
		return nil // an earlier process of this child
	}
	d.recorder.fault(e.child.id, "down")
	d.down(e.child)
	if !d.ready {
		return fmt.Errorf("server %d has ended: %s", e.child.id, cmp.Or(e.child.stderr.lastLine(), e.process.ProcessState.String()))
	}
	d.say("server %d has ended (%v); try restart %[1]d", e.child.id, e.process.ProcessState)
	return nil
}

// down notes that a child has no process.
func (d *demo) down(c *child) {
	c.process = nil
	c.control.Close()
	d.answering[c.id-1] = false
	d.known[c.id-1] = api.StatusResponse{}
}

// see prints what is new in a server's answer.
func (d *demo) see(ctx context.Context, v view) {
	id := v.server + 1
	if !d.children[v.server].running() {
		return // the answer came just before the process ended
	}
	if v.status == nil {
		if d.answering[v.server] {
			d.answering[v.server] = false
			d.say("server %d does not answer", id)
		}
		return
	}
	before := d.known[v.server]
	d.known[v.server], d.cluster = *v.status, v.status.Cluster
	if !d.answering[v.server] {
		d.answering[v.server] = true
		d.say("server %d answers (term %d, applied %d)", id, v.status.Term, v.status.Applied)
	}
	leads := v.status.Role == "leader"
	switch {
	case leads && v.status.Term > d.term:
		d.leader, d.term = v.status.ID, v.status.Term
		d.say("server %d leads term %d", id, d.term)
	case !leads && before.Role == "leader":
		d.say("server %d is no longer the leader; it is a %s in term %d", id, v.status.Role, v.status.Term)
	}
	if leads && !d.ready && !d.checking {
		d.checking = true
		go d.waitUntilServing(ctx)
	}
}

// waitUntilServing reads a key. The answer proves that a majority has stored an entry and the
// leader has applied it.
func (d *demo) waitUntilServing(ctx context.Context) {
	if _, err := d.client.Get(ctx, "ready"); err != nil {
		return // the demo ends
	}
	select {
	case d.serves <- struct{}{}:
	case <-ctx.Done():
	}
}

// suggest prints commands to try next.
func (d *demo) suggest() {
	program := os.Args[0]
	if strings.Contains(program, "go-build") {
		program = "go run ./cmd/raftkv" // the demo was started by go run
	}
	fmt.Fprintln(d.out, "In another terminal, try:")
	flag := "" // and no variable, because each shell has its own way to set one
	if endpoints := strings.Join(d.endpoints, ","); endpoints != d.config.DefaultEndpoints {
		flag = ` --endpoints "` + endpoints + `"` // quoted, because a comma is an operator in PowerShell
	}
	for _, command := range []string{"put greeting hello", "get greeting", "status"} {
		fmt.Fprintf(d.out, "  %s %s%s\n", program, command, flag)
	}
	fmt.Fprintf(d.out, "Here, type crash %d to see an election; type help for more.\n", d.leader)
}

const demoHelp = `status      show the state of each server
crash 2     kill server 2's process (SIGKILL)
restart 2   restart server 2 with its data intact
pause 2     suspend server 2 (SIGSTOP)
resume 2    let server 2 continue (SIGCONT)
cut 1 3     break the connection between servers 1 and 3
heal        restore all connections
quit        stop the servers and the demo
`

// do runs a typed command. It reports whether the command was quit.
func (d *demo) do(ctx context.Context, words []string) (quit bool) {
	if len(words) == 0 {
		return false
	}
	command, args := words[0], words[1:]
	wants := map[string]int{"status": 0, "help": 0, "quit": 0, "heal": 0, "crash": 1, "restart": 1, "pause": 1, "resume": 1, "cut": 2}
	n, known := wants[command]
	if !known || n != len(args) {
		d.say("unknown command %q; type help", strings.Join(words, " "))
		return false
	}
	var servers []*child
	for _, arg := range args {
		id, err := strconv.Atoi(arg)
		if err != nil || id < 1 || id > len(d.children) {
			d.say("unknown server %q; use 1 to %d", arg, len(d.children))
			return false
		}
		servers = append(servers, d.children[id-1])
	}
	switch command {
	case "quit":
		return true
	case "help":
		fmt.Fprint(d.out, demoHelp)
	case "status":
		d.status()
	case "crash":
		d.crash(servers[0])
	case "restart":
		d.restart(ctx, servers[0])
	case "pause", "resume":
		if err := servers[0].signal(command == "pause"); err != nil {
			d.say("%v", err)
		} else {
			d.recorder.fault(servers[0].id, command+"d")
			d.say("server %d has been %sd", servers[0].id, command)
		}
	case "cut":
		d.cut(servers[0], servers[1])
	case "heal":
		d.cuts = nil
		d.recorder.cut(nil)
		for _, c := range d.children {
			c.order("heal")
		}
		d.say("all connections work again")
	}
	return false
}

func (d *demo) status() {
	for i, c := range d.children {
		status, problem := &d.known[i], ""
		switch {
		case !c.running():
			status, problem = nil, fmt.Sprintf("server %d is down", c.id)
		case c.paused:
			status, problem = nil, fmt.Sprintf("server %d is paused", c.id)
		case !d.answering[i]:
			status, problem = nil, fmt.Sprintf("server %d does not answer", c.id)
		}
		fmt.Fprintln(d.out, d.config.StatusLine(d.endpoints[i], status, problem))
	}
	for _, cut := range d.cuts {
		fmt.Fprintf(d.out, "cut: %d and %d\n", cut[0], cut[1])
	}
}

func (d *demo) crash(c *child) {
	if !c.running() {
		d.say("server %d is already down", c.id)
		return
	}
	d.recorder.fault(c.id, "down") // first, because on a busy machine the others can elect a leader before kill returns
	c.kill()
	d.down(c)
	d.say("server %d has crashed; restart %[1]d brings it back", c.id)
}

func (d *demo) restart(ctx context.Context, c *child) {
	if c.running() {
		d.say("server %d is running; crash %[1]d first", c.id)
		return
	}
	d.recorder.fault(c.id, "starting") // first, so that it precedes the server's reports
	if err := c.start(d.executable, d.recorder.report, d.notifyEnd(ctx)); err != nil {
		d.recorder.fault(c.id, "down")
		d.say("cannot start server %d: %v", c.id, err)
		return
	}
	for _, cut := range d.cuts {
		d.tell(cut)
	}
	d.say("server %d has been started again", c.id)
}

// cut breaks the connection between two servers. Each drops all messages to and from the other.
func (d *demo) cut(a, b *child) {
	if a == b {
		d.say("use two different servers")
		return
	}
	pair := [2]int{min(a.id, b.id), max(a.id, b.id)}
	if !slices.Contains(d.cuts, pair) {
		d.cuts = append(d.cuts, pair)
		d.recorder.cut(d.cuts)
	}
	d.tell(pair)
	d.say("servers %d and %d are disconnected; type heal to reconnect them", pair[0], pair[1])
}

func (d *demo) tell(cut [2]int) {
	d.children[cut[0]-1].order("cut %d", cut[1])
	d.children[cut[1]-1].order("cut %d", cut[0])
}
