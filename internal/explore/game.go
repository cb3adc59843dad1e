package explore

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"raftkv/rafttest"
	"raftkv/rafttest/part1"
	"raftkv/rafttest/part2"
	"raftkv/rafttest/part3"
	"raftkv/rafttest/part4"
	"raftkv/rafttest/part5"
	"raftkv/rafttest/part6"
	"raftkv/rafttest/part7"
	"raftkv/rafttest/part8"
)

// Help lists the lines that [Play] understands.
const Help = `  (empty), next [N]     run the next event, or the next N
  second, run 300ms     let time pass
  leader                run until there is a leader
  back                  undo the last line
  crash 2, restart 2    crash or restart a server; its disk survives
  cut 1-3, isolate 2    cut one link, or all of a server's links
  heal                  restore all links
  submit x=1 [to 2]     parts 2, 3: submit a command to the leader or server 2
  [B] put x 1           from part 4: send a request as client B
  [B] append x 1          (without a letter, as client A)
  [B] get x [to 2]        with "to", the client tries that server first
  lose B, hear B        from part 4: drop or restore the responses to a client
  timeout 2             fire server 2's election timer now
  voters 1,2,4          part 8: ask the leader to change the voters
  help, quit`

// part is a part of the tutorial: how to start its cluster, and what its servers have.
type part struct {
	name  string
	start func(t rafttest.TB, seed uint64, servers int) (*rafttest.Cluster, *rafttest.KV)

	hasLog, hasDisk, hasIdentities, hasSnapshots, hasReads, hasMembers bool
}

var parts = []part{
	{name: "part1", start: func(t rafttest.TB, seed uint64, n int) (*rafttest.Cluster, *rafttest.KV) {
		return rafttest.NewSeed(t, seed, n, part1.NewNode), nil
	}},
	{name: "part2", hasLog: true, start: func(t rafttest.TB, seed uint64, n int) (*rafttest.Cluster, *rafttest.KV) {
		return rafttest.NewSeed(t, seed, n, part2.NewNode), nil
	}},
	{name: "part3", hasLog: true, hasDisk: true, start: func(t rafttest.TB, seed uint64, n int) (*rafttest.Cluster, *rafttest.KV) {
		return rafttest.NewSeed(t, seed, n, part3.NewNode), nil
	}},
	{name: "part4", hasLog: true, hasDisk: true, start: func(t rafttest.TB, seed uint64, n int) (*rafttest.Cluster, *rafttest.KV) {
		kv := rafttest.NewKVSeed(t, seed, n, part4.NewService)
		return kv.Cluster, kv
	}},
	{name: "part5", hasLog: true, hasDisk: true, hasIdentities: true, start: func(t rafttest.TB, seed uint64, n int) (*rafttest.Cluster, *rafttest.KV) {
		kv := rafttest.NewKVSeed(t, seed, n, part5.NewService)
		return kv.Cluster, kv
	}},
	{name: "part6", hasLog: true, hasDisk: true, hasIdentities: true, hasSnapshots: true, start: func(t rafttest.TB, seed uint64, n int) (*rafttest.Cluster, *rafttest.KV) {
		kv := rafttest.NewKVSeed(t, seed, n, part6.NewService)
		return kv.Cluster, kv
	}},
	{name: "part7", hasLog: true, hasDisk: true, hasIdentities: true, hasSnapshots: true, hasReads: true, start: func(t rafttest.TB, seed uint64, n int) (*rafttest.Cluster, *rafttest.KV) {
		kv := rafttest.NewKVSeed(t, seed, n, part7.NewService)
		return kv.Cluster, kv
	}},
	{name: "part8", hasLog: true, hasDisk: true, hasIdentities: true, hasSnapshots: true, hasReads: true, hasMembers: true, start: func(t rafttest.TB, seed uint64, n int) (*rafttest.Cluster, *rafttest.KV) {
		kv := rafttest.NewKVSeed(t, seed, n, part8.NewServiceOf(founders[:min(n, len(founders))]...))
		return kv.Cluster, kv
	}},
}

// Parts returns the names of the parts that [Play] can run.
func Parts() []string { return rafttest.Map(parts, func(p part) string { return p.name }) }

// game is a cluster and the lines that led to its present state.
type game struct {
	part    part
	seed    uint64
	servers int
	referee rafttest.TB

	c       *rafttest.Cluster
	kv      *rafttest.KV // nil before part 4
	clients []*player

	// What the disk of a crashed server holds, which only a running one can tell.
	snapshots      map[int]int // by server
	configurations map[entryID]string

	lines  []string // the lines that changed the cluster, oldest first
	said   string   // the answer to the player's last line
	broken string   // the rule that was broken; then only "back" works
}

// player is a client that the game has made.
type player struct {
	*rafttest.Client
	call *rafttest.Call // the latest; nil if there is none

	began, ended float64 // of call, as explore shows them; 0 until it has seen that
	attempts     int     // how often the client has sent the request of call, as far as explore has seen
}

// referee stands in for a test: the cluster reports a broken rule to it.
type referee struct{}

type brokenRule string

func (referee) Helper()             {}
func (referee) Name() string        { return "play" }
func (referee) Logf(string, ...any) {}
func (referee) Fatalf(format string, args ...any) {
	what, _, _ := strings.Cut(fmt.Sprintf(format, args...), "\n")
	panic(brokenRule(what))
}

func newGame(p part, seed uint64, servers int) *game {
	g := &game{part: p, seed: seed, servers: servers, referee: referee{}}
	g.restart()
	g.said = `an empty line is the next event; "help" lists all`
	return g
}

func (g *game) restart() {
	defer g.noteBrokenRule()
	g.clients, g.lines, g.said, g.broken = nil, nil, "", ""
	g.snapshots, g.configurations = map[int]int{}, map[entryID]string{}
	g.c, g.kv = g.part.start(g.referee, g.seed, g.servers)
}

// noteBrokenRule ends the panic of the referee. The caller must defer it.
func (g *game) noteBrokenRule() {
	if r := recover(); r != nil {
		rule, ok := r.(brokenRule)
		if !ok {
			panic(r)
		}
		g.broken = string(rule)
	}
}

// do carries out a line. If it returns an error, the cluster has not changed.
func (g *game) do(line string) error {
	g.said = ""
	words := strings.Fields(line)
	if len(words) == 0 {
		words = []string{"next"}
	}
	var err error
	switch {
	case words[0] == "back" || words[0] == "b":
		err = g.back()
	case words[0] == "help" || words[0] == "h":
		g.said = Help
	case g.broken != "":
		err = errors.New(`a rule is broken; "back" undoes it`)
	default:
		if err = g.try(words); err == nil {
			g.lines = append(g.lines, line)
		}
	}
	if err != nil {
		g.said = err.Error()
	}
	return err
}

// back starts again and repeats all lines but the last. The same lines with the same
// seed lead to the same cluster.
func (g *game) back() error {
	if len(g.lines) == 0 {
		return errors.New("this is the beginning")
	}
	lines := g.lines[:len(g.lines)-1]
	g.restart()
	for _, line := range lines {
		if err := g.do(line); err != nil {
			return err
		}
	}
	g.said = "back"
	return nil
}

// try carries out a line that changes the cluster. If that breaks a rule, try notes the
// rule in g.broken and returns no error.
func (g *game) try(words []string) error {
	defer g.noteBrokenRule()
	verb, args := words[0], words[1:]
	switch verb {
	case "next", "n":
		return g.next(args)
	case "second", "s":
		g.c.RunFor(time.Second)
	case "run":
		span, err := time.ParseDuration(strings.Join(args, ""))
		if err != nil || span <= 0 || span > time.Minute {
			return errors.New("run 300ms: a duration up to 1m")
		}
		g.c.RunFor(span)
	case "leader":
		for end := g.c.Now() + 5*time.Second; g.c.Leader() == nil; g.c.Step() {
			if next := g.c.Waiting(); len(next) == 0 || next[0].At > end {
				g.said = "no leader within five seconds"
				return nil
			}
		}
	case "crash":
		return g.server(args, "crash 2", func(s *rafttest.Server) {
			// This is the last chance to note its snapshot and its configurations.
			for _, e := range s.Log()[g.snapshotIndex(s):] {
				g.configurationIn(s, e)
			}
			g.c.Crash(s)
		})
	case "restart":
		return g.server(args, "restart 2", g.c.Restart)
	case "isolate":
		return g.server(args, "isolate 2", func(s *rafttest.Server) { g.c.Isolate(s) })
	case "timeout":
		running := false
		err := g.server(args, "timeout 2", func(s *rafttest.Server) {
			if running = g.c.TimeOut(s); running {
				g.c.Step()
			}
		})
		if err == nil && !running {
			err = fmt.Errorf("server %s does not wait for a leader", args[0])
		}
		return err
	case "message":
		return g.message(args)
	case "cut":
		a, b, _ := strings.Cut(strings.Join(args, "-"), "-")
		var from *rafttest.Server
		if err := g.server([]string{a}, "cut 1-3", func(s *rafttest.Server) { from = s }); err != nil {
			return err
		}
		return g.server([]string{b}, "cut 1-3", func(to *rafttest.Server) { g.c.Cut(from, to) })
	case "heal":
		g.c.Heal()
	case "submit":
		return g.submit(args)
	case "voters":
		return g.changeVoters(args)
	default:
		if g.kv != nil {
			return g.client(words)
		}
		return fmt.Errorf("%q? help lists what there is", verb)
	}
	return nil
}

func (g *game) next(args []string) error {
	n := 1
	if len(args) > 0 {
		var err error
		if n, err = strconv.Atoi(args[0]); err != nil || n < 1 || n > 10_000 {
			return errors.New("next 5: a number up to 10000")
		}
	}
	for range n {
		if !g.c.Step() {
			g.said = "nothing can happen: all servers are down"
		}
	}
	return nil
}

// message harms one message on its way: "message lose 53". Only the page names messages.
func (g *game) message(args []string) error {
	if len(args) == 2 {
		number, _ := strconv.Atoi(args[1])
		switch args[0] {
		case "lose":
			if g.c.LoseMessage(number) {
				return nil
			}
		case "delay":
			if g.c.DelayMessage(number, rafttest.ElectionTimeout) {
				return nil
			}
		case "double":
			if g.c.DoubleMessage(number) {
				return nil
			}
		}
	}
	return fmt.Errorf("message %s: no such message is on its way", strings.Join(args, " "))
}

// server calls f with the server that the only argument names.
func (g *game) server(args []string, example string, f func(*rafttest.Server)) error {
	if len(args) == 1 {
		if id, err := strconv.Atoi(args[0]); err == nil && id >= 1 && id <= g.servers {
			f(g.c.Server(id))
			return nil
		}
	}
	return fmt.Errorf("%s: the servers are 1 to %d", example, g.servers)
}

func (g *game) submit(args []string) error {
	if !g.part.hasLog || g.kv != nil {
		return fmt.Errorf("%s takes no bare commands", g.part.name)
	}
	to := g.c.Leader()
	for _, s := range g.c.Servers() {
		if to == nil && s.Running() && s.Status().State == "leader" {
			to = s // it is cut off, and does not know that
		}
	}
	if len(args) == 3 && args[1] == "to" {
		if err := g.server(args[2:], "submit x=1 to 2", func(s *rafttest.Server) { to = s }); err != nil {
			return err
		}
		args = args[:1]
	}
	switch {
	case len(args) != 1:
		return errors.New("submit x=1, or submit x=1 to 2: a command without blanks")
	case to == nil:
		return errors.New("there is no leader; to try a server anyway, name it: submit x=1 to 2")
	case !to.Running():
		return fmt.Errorf("%v is down", to)
	}
	if sub := to.Submit(args[0]); sub.Refused() {
		g.said = fmt.Sprintf("%v refuses: it is no leader", to)
	}
	return nil
}

// client has a client start something: [letter] verb key [value] [to server].
func (g *game) client(words []string) error {
	letter := "A"
	if len(words[0]) == 1 && words[0] >= "A" && words[0] <= "Z" {
		letter, words = words[0], words[1:]
	}
	if len(words) == 2 && (words[0] == "lose" || words[0] == "hear") {
		p, err := g.player(words[1])
		if err != nil {
			return err
		}
		if words[0] == "lose" {
			g.kv.LoseAnswersTo(p.Client)
		} else {
			g.kv.HearAgain(p.Client)
		}
		return nil
	}
	verb, args := "", words
	if len(words) > 0 {
		verb, args = words[0], words[1:]
	}
	wants := map[string]int{"get": 1, "put": 2, "append": 2}[verb]
	var first *rafttest.Server
	if len(args) == wants+2 && args[wants] == "to" {
		if err := g.server(args[wants+1:], "get x to 2", func(s *rafttest.Server) { first = s }); err != nil {
			return err
		}
		args = args[:wants]
	}
	if wants == 0 || len(args) != wants {
		return errors.New("get x, put x 1 or append x 1, maybe with a client's letter before it; help lists all")
	}
	p, err := g.player(letter)
	if err == nil && (p.call == nil || p.call.Done()) {
		p.began, p.ended, p.attempts = 0, 0, 0
		if first != nil {
			p.AskFirst(first)
		}
	}
	switch {
	case err != nil:
		return err
	case p.call != nil && !p.call.Done():
		return fmt.Errorf("%v still waits for its answer; let another client ask: B %s", p, strings.Join(words, " "))
	case verb == "get":
		p.call = p.StartGet(args[0])
	case verb == "put":
		p.call = p.StartPut(args[0], args[1])
	default:
		p.call = p.StartAppend(args[0], args[1])
	}
	return nil
}

// player returns the client with a letter. If there is none yet, player makes it.
func (g *game) player(letter string) (*player, error) {
	n := slices.Index([]string{"A", "B", "C"}, letter)
	if n < 0 {
		return nil, errors.New("the clients are A, B and C")
	}
	for len(g.clients) <= n {
		g.clients = append(g.clients, &player{Client: g.kv.Client()})
	}
	return g.clients[n], nil
}
