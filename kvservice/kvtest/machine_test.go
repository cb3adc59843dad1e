package kvtest

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"raftkv/raft"
	raftserver "raftkv/raft/server"
)

// The random test of raftserver.Machine is here because it needs this package's network. As in Chaos,
// the seed fixes the plan of faults, but not the order of goroutines.

func TestMachineUnderRandomFaults(t *testing.T) { runMachineSeeds(t, 1, 3) }

func runMachineSeeds(t *testing.T, first uint64, seeds int) {
	if seeds = cmp.Or(*seedsFlag, seeds); *seedFlag != 0 {
		first, seeds = *seedFlag, 1
	}
	for seed := first; seed < first+uint64(seeds); seed++ {
		if !t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { runMachineSeed(t, seed) })
		}) {
			t.Fatalf("to repeat: go test ./kvservice/kvtest -run 'TestMachineUnderRandomFaults$' -kvtest.seed %d -count 20", seed)
		}
	}
}

func runMachineSeed(t *testing.T, seed uint64) {
	plan := rand.New(rand.NewPCG(seed, 0))
	// With a long log, the server that joins gets all entries in place of a snapshot.
	c := newMachineCluster(t, seed, 2+plan.IntN(20), []int{1, 1, 500, 1 << 20}[plan.IntN(4)])
	if seed%2 == 1 {
		c.options = append(c.options, raftserver.WithClone((*ledger).clone))
	}
	ctx, stopClients := context.WithCancel(context.Background())
	var clients sync.WaitGroup
	defer func() {
		stopClients()
		clients.Wait()
		for _, h := range c.hosts {
			c.stop(h)
		}
		time.Sleep(time.Minute) // the goroutines of the connections end
	}()
	c.heal()
	for _, call := range []func(*machineProcess){c.write, c.write, c.read, c.readWhileBehind, c.checkLastApplied, c.unusualCall} {
		pause := time.Duration(40+plan.IntN(300)) * time.Millisecond
		clients.Go(func() {
			for ctx.Err() == nil {
				if p := c.pick(); p != nil {
					call(p)
				}
				time.Sleep(rand.N(pause))
			}
		})
	}
	leaves, changed := raft.ServerID(1+plan.IntN(3)), make(chan struct{})
	joinAt, leaveAfter := time.Duration(plan.IntN(5000))*time.Millisecond, time.Duration(plan.IntN(3000))*time.Millisecond
	clients.Go(func() {
		defer close(changed)
		time.Sleep(joinAt)
		c.changeMembers(ctx, []raft.ServerID{1, 2, 3}, 4)
		c.changeMembers(ctx, []raft.ServerID{1, 2, 3, 4})
		time.Sleep(leaveAfter)
		c.changeMembers(ctx, slices.Delete([]raft.ServerID{1, 2, 3, 4}, int(leaves)-1, int(leaves)))
	})

	for range 5 {
		c.inject(plan, c.awaitCommit())
		c.heal()
	}
	select {
	case <-changed:
	case <-time.After(10 * time.Second):
		t.Fatal("the members do not change")
	}
	c.stop(c.hosts[leaves-1])
	stopClients()
	clients.Wait()
	c.awaitCommit()
	time.Sleep(2 * time.Second)
	for _, p := range c.running() {
		c.check(*p.state.now.Load(), c.committed(), fmt.Sprintf("the final state of server %d", p.Status().ID))
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for command, err := range c.refused {
		assert.Zero(t, c.counts[command], "a command was applied, although its error was %q", err)
	}
}

// inject causes one random fault, and returns when it has lasted long enough.
func (c *machineCluster) inject(plan *rand.Rand, leader *machineHost) {
	others := slices.DeleteFunc(slices.Clone(c.hosts), func(h *machineHost) bool { return h == leader })
	plan.Shuffle(len(others), func(i, j int) { others[i], others[j] = others[j], others[i] })
	target := []*machineHost{leader, others[0]}[plan.IntN(2)]
	length := time.Duration(plan.IntN(4000)) * time.Millisecond
	switch plan.IntN(7) {
	case 0:
		c.crash(target, plan.IntN(10))
	case 1:
		for _, h := range c.hosts {
			c.crash(h, plan.IntN(3))
		}
		length /= 10
	case 2:
		c.stop(target)
	case 3, 4: // the leader is alone, or has one follower
		side := append([]*machineHost{leader}, others[:plan.IntN(2)]...)
		c.cut(func(a, b *machineHost) bool { return slices.Contains(side, a) != slices.Contains(side, b) })
	case 5: // some links work in only one direction, or not at all
		c.cut(func(_, _ *machineHost) bool { return plan.IntN(4) == 0 })
	case 6: // a follower that is part of the majority needs a damaged snapshot
		c.noSnapshots.Store(true)
		defer c.noSnapshots.Store(false)
		c.crash(others[0], 0)
		time.Sleep(2 * time.Second)
		c.crash(others[1], 0)
		c.damage(leader)
		c.start(others[0])
		c.awaitCommit()
		length /= 10
	}
	time.Sleep(length)
}

// cut makes each server a drop its messages to and from each server b for which broken is true.
func (c *machineCluster) cut(broken func(a, b *machineHost) bool) {
	for _, a := range c.hosts {
		for _, b := range c.hosts {
			if p := a.process.Load(); broken(a, b) && a != b && p != nil {
				c.t.Logf("server %d is cut off from server %d", a.identity.Server, b.identity.Server)
				p.Cut(b.identity.Server)
			}
		}
	}
}

func (c *machineCluster) heal() {
	for _, a := range c.hosts {
		c.start(a)
		for _, b := range c.hosts {
			a.process.Load().Heal(b.identity.Server)
		}
	}
	c.t.Log("all servers run and are connected")
}

// awaitCommit requires that the cluster commits a command, and returns the leader.
func (c *machineCluster) awaitCommit() *machineHost {
	for end := time.Now().Add(10 * time.Second); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		if p := c.pick(); c.apply(context.Background(), p) == nil {
			return c.hosts[p.Status().ID-1]
		}
	}
	require.FailNow(c.t, "a majority runs and is connected, but commits nothing")
	return nil
}

// machinePatience is more than a leader needs to step down and to give up, and less than the longest fault.
const machinePatience = 2500 * time.Millisecond

func (c *machineCluster) write(p *machineProcess) { _ = c.apply(context.Background(), p) }

func (c *machineCluster) apply(ctx context.Context, p *machineProcess) error {
	ctx, cancel := context.WithTimeout(ctx, machinePatience)
	defer cancel()
	command, before := rand.Uint64(), c.committed()
	result, err := p.Apply(ctx, binary.BigEndian.AppendUint64(nil, command))
	_, notLeader := errors.AsType[*raft.NotLeaderError](err)
	switch {
	case err == nil:
		c.check(result, before+1, "the result of a write")
		c.mu.Lock()
		defer c.mu.Unlock()
		assert.Equal(c.t, c.counts[command], result.Count, "Apply returns the result of another command")
	case notLeader, errors.Is(err, raft.ErrTransferring), errors.Is(err, raft.ErrBusy), errors.Is(err, context.Canceled):
		c.mu.Lock()
		defer c.mu.Unlock()
		c.refused[command] = err
	case !errors.Is(err, raftserver.ErrLeadershipLost) && !errors.Is(err, raftserver.ErrStopped):
		c.t.Errorf("Apply at server %d: %v", p.Status().ID, err)
	}
	return err
}

func (c *machineCluster) read(p *machineProcess) {
	ctx, cancel := context.WithTimeout(context.Background(), machinePatience)
	defer cancel()
	before, called := c.committed(), false
	err := p.Read(ctx, func() {
		defer p.state.use(5*time.Millisecond, 50*time.Millisecond)()
		c.check(*p.state.now.Load(), before, "a read")
		called = true
	})
	assert.Equal(c.t, err == nil, called, "Read returns %v", err)
	assert.NotErrorIs(c.t, err, context.DeadlineExceeded, "Read does not return")
}

// readWhileBehind reads at a moment at which another server has applied more than p, if such a moment comes
// soon. Only then can a read be stale.
func (c *machineCluster) readWhileBehind(p *machineProcess) {
	for range 50 {
		if p.state.now.Load().Count < c.committed() {
			c.read(p)
			return
		}
		time.Sleep(10 * time.Millisecond)
	}
}

// checkLastApplied checks that each server that claims to have applied a read index has all earlier writes.
func (c *machineCluster) checkLastApplied(leader *machineProcess) {
	ctx, cancel := context.WithTimeout(context.Background(), machinePatience)
	defer cancel()
	before := c.committed()
	index, err := leader.ReadIndex(ctx)
	for _, p := range c.running() {
		if now := p.Status(); err == nil && now.LastApplied >= index {
			c.check(*p.state.now.Load(), before, fmt.Sprintf("the state at the LastApplied of server %d", now.ID))
		}
	}
}

// unusualCall makes a call that must do no harm.
func (c *machineCluster) unusualCall(p *machineProcess) {
	if c.noSnapshots.Load() {
		return
	}
	switch rand.N(8) {
	case 0:
		ctx, cancel := context.WithCancel(context.Background())
		cancel()
		assert.Error(c.t, c.apply(ctx, p))
	case 1:
		_ = p.SaveSnapshot(context.Background()) // fails if the server stops, or is not a member yet
	}
}

// changeMembers returns when a configuration with these servers is committed, or when ctx has ended.
func (c *machineCluster) changeMembers(ctx context.Context, voters []raft.ServerID, learners ...raft.ServerID) {
	var addresses []raft.Address
	for _, h := range c.hosts {
		addresses = append(addresses, raft.Address{ID: h.identity.Server, Addr: h.port.Addr().String()})
	}
	next := raft.Configuration{Voters: voters, Learners: learners}.WithAddresses(addresses...)
	for ; ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
		if p := c.pick(); p != nil {
			_, index := p.Configuration()
			if at, err := p.ChangeConfiguration(ctx, index, next); err == nil && at == index && p.Read(ctx, func() {}) == nil {
				c.t.Logf("the voters are %v, and the learners %v", voters, learners)
				return
			}
		}
	}
}
