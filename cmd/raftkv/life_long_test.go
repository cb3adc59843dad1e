//go:build long && unix

package main

import (
	"context"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"raftkv/kvclient"
)

// A life is the history of one cluster whose operator makes no slip. The operator follows the procedures of the
// manual in a random order, so that each procedure meets a cluster with a past: a compacted log, reused ids and
// addresses, a server that has missed some changes. life_steps_long_test.go has the procedures, and this file has
// what must hold after each of them.
//
// The seed decides the steps. It does not decide the timing, so a failure can need several runs to repeat.

var (
	lifeCount  = flag.Uint64("lives", 40, "how many lives TestSystemLives runs")
	lifeBegins = flag.String("earlier", "", "the raftkv of an earlier release, on which the lives begin; they are upgraded on the way")
)

const (
	stepsOfALife = 20
	placesOfLife = 9 // more than the members, so that a server can move
	patience     = "1m"
)

// allowedWarnings are the beginnings of the only warnings that ordinary life can cause.
var allowedWarnings = []string{
	// A server is down, restarts or has been removed.
	"cannot connect to a peer",
	"lost the connection to a peer",
	"lost a connection from a peer",
	"dropped a message for a peer",
	// The caller has missed a change, so it looks for another server at this address, or this server has missed it.
	"refused a connection",
	"another server has a new data directory: either it was replaced",
	// The machine that runs the test is busy.
	"handing over the leadership: the disk of this server is slower",
	"waiting: no server is responding", // in a cluster of one, it takes only one stalled process
	"waiting: no member is responding",
	// A command waits for an election.
	"waiting: no server knows of a leader",
}

const allowedAfterRemoval = "removed: "

func TestSystemLives(t *testing.T) {
	for seed := uint64(1); seed <= *lifeCount; seed++ {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) { live(t, seed) })
	}
}

type life struct {
	*fleet
	random *rand.Rand
	steps  []string // what the operator has done

	servers   map[int]*machine // the members, whether they run or not
	leftover  *leftover        // nil if all removed servers are disabled
	newIDs    int              // how many ids newID has returned
	dirs      int              // how many data directories there have been
	processes []process        // all that have run

	keys      map[string]string // what the store must have
	lastWrite kvclient.Identity // of the session that appends to ledgerKey
}

// machine is what the operator knows about a member.
type machine struct {
	dir        string
	firstFlags []string
	program    string
	added      bool // false between serve --join and member add
	learner    bool
	removed    bool
	secondName bool // --endpoints names it as localhost
}

// process is one run of a server.
type process struct {
	name    string
	machine *machine
	program string
	output  *lockedBuffer
}

func live(t *testing.T, seed uint64) {
	t.Parallel()
	l := &life{
		fleet: newFleet(t, placesOfLife), random: rand.New(rand.NewPCG(seed, 0)),
		servers: map[int]*machine{}, keys: map[string]string{},
	}
	l.electionTimeout = steadyTimeout
	again := fmt.Sprintf("go test -tags long ./cmd/raftkv -run 'TestSystemLives/seed=%d$' -lives %[1]d", seed)
	if *lifeBegins != "" {
		l.program, again = *lifeBegins, again+" -earlier PROGRAM"
	}
	defer func() {
		l.judgeLogs()
		if t.Failed() || testing.Verbose() {
			t.Logf("the steps of this life:\n%s\nto repeat them: %s", strings.Join(l.steps, "\n"), again)
		}
	}()
	l.found([]int{1, 3}[seed%2])
	l.judge()
	for n := range stepsOfALife {
		l.takeStep(n)
		l.judge()
	}
	l.bringBack()
	l.judge()
	for l.upgradeOne() {
		l.judge()
	}
}

// say records a step.
func (l *life) say(format string, args ...any) {
	l.steps = append(l.steps, fmt.Sprintf("%3d. ", len(l.steps)+1)+fmt.Sprintf(format, args...))
}

var commandWarning = regexp.MustCompile(`(?m)^raftkv: warning: (.*)`)

// setEndpoints names all members in --endpoints. A removed server that runs comes first, where it does the most harm.
func (l *life) setEndpoints() {
	var endpoints []string
	if l.runs(leftoverProcess) {
		endpoints = append(endpoints, l.http(leftoverProcess))
	}
	for _, id := range l.ids(everyServer) {
		endpoint := l.http(id)
		if l.servers[id].secondName {
			endpoint = strings.Replace(endpoint, "127.0.0.1", "localhost", 1)
		}
		endpoints = append(endpoints, endpoint)
	}
	l.endpoints = strings.Join(endpoints, ",")
}

// do runs a command of the operator. The command must succeed.
func (l *life) do(stdin string, args ...string) string {
	l.t.Helper()
	l.setEndpoints()
	got := l.runWith(stdin, append(args, "--timeout", patience)...)
	require.Zero(l.t, got.code, "%s: %s%s", args, got.stdout, got.stderr)
	for _, warning := range commandWarning.FindAllStringSubmatch(got.stderr, -1) {
		require.True(l.t, isAllowed(warning[1]) || l.isAboutLeftover(warning[1]) || l.isAboutDownMember(warning[1]), "%s: %s", args, got.stderr)
	}
	return got.stdout
}

// isAboutDownMember reports whether a warning of snapshot take is about a member that is down and has a second name.
// The command cannot know that --endpoints names that member, because neither address answers.
func (l *life) isAboutDownMember(warning string) bool {
	return slices.ContainsFunc(l.ids(l.isDown), func(id int) bool {
		return l.servers[id].secondName && strings.HasPrefix(warning, "the member at "+l.http(id)+" did not take a snapshot")
	})
}

func isAllowed(warning string) bool {
	return slices.ContainsFunc(allowedWarnings, func(allowed string) bool { return strings.HasPrefix(warning, allowed) })
}

// judge checks what must hold after each step.
func (l *life) judge() {
	l.t.Helper()
	l.settle()
	l.judgeData()
	l.judgeLeftover()
	if len(l.ids(l.isDown)) > 0 {
		return
	}
	require.Contains(l.t, l.do("", "check"), "OK: ")
	// On a busy machine, a member can be silent for a moment.
	require.EventuallyWithT(l.t, func(t *assert.CollectT) {
		got := l.run("status")
		for line := range strings.Lines(got.stdout + got.stderr) {
			if !l.isAboutLeftover(line) {
				assert.NotRegexp(t, "warning|no answer|not finished", line, got.stdout)
			}
		}
	}, 30*time.Second, 50*time.Millisecond)
}

func (l *life) client() *kvclient.KVClient {
	l.setEndpoints()
	return kvclient.New(strings.Split(l.endpoints, ","))
}

// views returns the status of the running members.
func (l *life) views() []nodeView {
	client := l.client()
	defer client.Close()
	var endpoints []string
	for _, id := range l.ids(l.runs) {
		endpoints = append(endpoints, l.http(id))
	}
	return askAll(l.t.Context(), client, endpoints)
}

// settle waits until all running members follow one leader, and have applied its whole log.
func (l *life) settle() {
	l.t.Helper()
	require.EventuallyWithT(l.t, func(t *assert.CollectT) {
		views := l.views()
		leader := leaderStatus(views)
		require.NotNil(t, leader, "no leader")
		require.Empty(t, leader.Configuration.OldVoters)
		for _, v := range views {
			require.True(t, v.answers() && v.Status.Leader == leader.ID && v.Status.Applied == leader.LastIndex, "%s", v.line())
		}
	}, time.Minute, 50*time.Millisecond, "the servers settle")
}

// ledgerKey has a character for each write of the session, so it shows a write that is lost or executed twice.
const ledgerKey = "ledger"

// judgeData retries the session's last write, makes its next write, and reads all keys.
func (l *life) judgeData() {
	l.t.Helper()
	client := l.client()
	defer client.Close()
	ctx, cancel := context.WithTimeout(l.t.Context(), time.Minute)
	defer cancel()
	write := kvclient.Write{Op: kvclient.OpAppend, Key: ledgerKey, Value: "."}
	if l.lastWrite.ClientID == "" {
		var err error
		l.lastWrite.ClientID, err = client.Register(ctx)
		require.NoError(l.t, err)
	} else {
		retried, err := client.Resume(ctx, l.lastWrite, write)
		require.NoError(l.t, err)
		require.True(l.t, retried.Duplicate, "the retry of a session's write is a duplicate")
	}
	l.lastWrite.AckedThrough = l.lastWrite.RequestID
	l.lastWrite.RequestID++
	_, err := client.Resume(ctx, l.lastWrite, write)
	require.NoError(l.t, err)
	l.keys[ledgerKey] += write.Value

	require.ElementsMatch(l.t, slices.Collect(maps.Keys(l.keys)), strings.Fields(l.do("", "scan", "", "--keys-only")))
	for key, value := range l.keys {
		require.Equal(l.t, value+"\n", l.do("", "get", key), key)
	}
}

var logged = regexp.MustCompile(`level=(WARN|ERROR) msg="?(.*)`)

// judgeLogs reads the output of all servers of this release that have run.
func (l *life) judgeLogs() {
	for _, p := range l.processes {
		if p.program != binary {
			continue
		}
		assert.NotRegexp(l.t, `older copy|another copy`, p.output.String(), "%s has refused a true directory", p.name)
		for _, line := range logged.FindAllStringSubmatch(p.output.String(), -1) {
			allowed := isAllowed(line[2]) || p.machine.removed && strings.HasPrefix(line[2], allowedAfterRemoval)
			assert.True(l.t, line[1] == "WARN" && allowed, "%s has logged: %s", p.name, line[0])
		}
	}
}
