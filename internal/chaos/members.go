package chaos

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"raftkv/api"
	"raftkv/kvclient"
)

// ChangeMembers changes the members of a cluster while clients use it, and checks the same as
// Run. One server becomes three and five, three are replaced in one change, and the leader is
// removed until one server is left. Leaders are killed in between. Duration and Faults are ignored.
func ChangeMembers(ctx context.Context, config Config) (Report, error) {
	config.Servers = 1
	r, intact := newRun(ctx, config)
	defer r.close()
	if err := r.start(); err != nil {
		return r.report, err
	}
	clients := startClients(r.endpoints(), manyClients(r.config.Clients), r.config.Seed)
	r.operator = kvclient.New(r.endpoints())
	defer r.operator.Close()
	err := memberChanges{r}.allSteps(intact)
	r.heal()
	checkErr := clients.check(ctx, &r.report, r.endpoints())
	return r.report, errors.Join(cmp.Or(r.finish(intact), err), checkErr)
}

type memberChanges struct{ *run }

// changeTimeout limits one step: the start of servers, the change, and an election.
const changeTimeout = 60 * time.Second

func (mc memberChanges) allSteps(ctx context.Context) error {
	for _, step := range []func(context.Context) error{
		func(ctx context.Context) error { return mc.grow(ctx, 2, 3) },
		mc.killLeader,
		func(ctx context.Context) error { return mc.grow(ctx, 4, 5) },
		mc.killLeader,
		func(ctx context.Context) error { return mc.replace(ctx, []int{1, 2, 3}, []int{6, 7, 8}) },
		mc.snapshots,
		mc.killLeader,
		mc.removeLeader,
		mc.removeLeader,
		mc.removeLeader,
		mc.removeLeader,
	} {
		if err := sleep(ctx, mc.between(200, 600)); err != nil {
			return err
		}
		stepCtx, cancel := context.WithTimeout(ctx, changeTimeout)
		err := step(stepCtx)
		cancel()
		if err != nil {
			return err
		}
	}
	return nil
}

// grow starts servers and makes them voters.
func (mc memberChanges) grow(ctx context.Context, ids ...int) error {
	added, err := mc.addLearners(ctx, ids)
	if err != nil {
		return err
	}
	return mc.change(ctx, "promote", func(r *api.MembersRequest) { r.Promote = added })
}

// replace replaces voters by new servers in one change.
func (mc memberChanges) replace(ctx context.Context, old, next []int) error {
	added, err := mc.addLearners(ctx, next)
	if err != nil {
		return err
	}
	err = mc.change(ctx, "replace", func(r *api.MembersRequest) {
		r.Promote = added
		for _, id := range old {
			r.Remove = append(r.Remove, uint64(id))
		}
	})
	if err != nil {
		return err
	}
	mc.retire(old...)
	return nil
}

func (mc memberChanges) addLearners(ctx context.Context, ids []int) (added []uint64, err error) {
	for _, id := range ids {
		s, err := mc.newServer(id)
		if err != nil {
			return nil, err
		}
		mc.logf("server %d joins", id)
		s.args = append(mc.commonArgs(s), "--join", mc.servers[0].http.address())
		mc.servers = append(mc.servers, s)
		if err := s.start(); err != nil {
			return nil, err
		}
		err = mc.change(ctx, "add", func(r *api.MembersRequest) {
			r.Add = []api.NewMember{{ID: uint64(id), Raft: s.raft.address()}}
		})
		if err != nil {
			return nil, err
		}
		added = append(added, uint64(id))
	}
	return added, nil
}

// removeLeader takes the leader out of the cluster.
func (mc memberChanges) removeLeader(ctx context.Context) error {
	leader, err := mc.leader(ctx)
	if err != nil {
		return err
	}
	mc.logf("server %d, which leads, is removed", leader.id)
	err = mc.change(ctx, "remove", func(r *api.MembersRequest) { r.Remove = []uint64{uint64(leader.id)} })
	if err != nil {
		return err
	}
	mc.retire(leader.id)
	return nil
}

// change changes the members once. If another change comes first, it tries again.
func (r *run) change(ctx context.Context, what string, fill func(*api.MembersRequest)) error {
	for {
		now, err := r.operator.Members(ctx)
		if err == nil {
			request := api.MembersRequest{Expected: now.Index}
			fill(&request)
			var done *api.MembersResponse
			if done, err = r.operator.ChangeMembers(ctx, request); err == nil {
				r.logf("%s: configuration %d, voters %v, learners %v", what, done.Index, done.Voters, done.Learners)
				return nil
			}
		}
		var refused *kvclient.StatusError
		if errors.As(err, &refused) && refused.Status == api.StatusBadRequest {
			return fmt.Errorf("%s: %w", what, err)
		}
		if sleepErr := sleep(ctx, 20*time.Millisecond); sleepErr != nil {
			return fmt.Errorf("%s: %w", what, errors.Join(err, sleepErr))
		}
	}
}

// retire stops servers that have left the cluster.
func (mc memberChanges) retire(ids ...int) {
	mc.servers = slices.DeleteFunc(mc.servers, func(s *server) bool {
		if !slices.Contains(ids, s.id) {
			return false
		}
		s.close()
		return true
	})
}

func (mc memberChanges) killLeader(ctx context.Context) error {
	leader, err := mc.leader(ctx)
	if err != nil {
		return err
	}
	mc.report.Faults[KillLeader]++
	return mc.killAndRestart(ctx, KillLeader, nil, leader)
}

// snapshots makes every server take a snapshot.
func (mc memberChanges) snapshots(ctx context.Context) error {
	for _, s := range mc.servers {
		taken, err := mc.operator.TakeSnapshot(ctx, s.http.target())
		if err != nil {
			return err
		}
		mc.logf("server %d took a snapshot of index %d, %d bytes", s.id, taken.Index, taken.Bytes)
	}
	return nil
}

// changeMembers makes a server a learner and a voter again. Every second time it removes the
// server and its disk, and adds it again with the same id.
func (r *run) changeMembers(ctx context.Context, victim *server) error {
	id := []uint64{uint64(victim.id)}
	if r.report.Faults[Members]%2 == 0 {
		err := r.change(ctx, "demote", func(m *api.MembersRequest) { m.Demote = id })
		if err != nil {
			return err
		}
		if err := sleep(ctx, r.between(50, 500)); err != nil {
			return err
		}
		return r.change(ctx, "promote", func(m *api.MembersRequest) { m.Promote = id })
	}
	if err := r.change(ctx, "remove", func(m *api.MembersRequest) { m.Remove = id }); err != nil {
		return err
	}
	victim.kill()
	if err := os.RemoveAll(filepath.Join(victim.dir, "data")); err != nil {
		return err
	}
	r.logf("members: server %d comes back with an empty disk", victim.id)
	via := r.servers[(slices.Index(r.servers, victim)+1)%len(r.servers)]
	victim.args = append(r.commonArgs(victim), "--join", via.http.address())
	if err := victim.start(); err != nil {
		return err
	}
	err := r.change(ctx, "add", func(m *api.MembersRequest) {
		m.Add = []api.NewMember{{ID: uint64(victim.id), Raft: victim.raft.address()}}
	})
	if err != nil {
		return err
	}
	return r.change(ctx, "promote", func(m *api.MembersRequest) { m.Promote = id })
}

func (r *run) newServer(id int) (*server, error) {
	s := &server{id: id, binary: r.config.Binary, capMiB: r.capMiB, crashed: r.crashed, dir: filepath.Join(r.config.Dir, fmt.Sprint(id))}
	var err error
	if s.raft, err = newProxy(true); err != nil {
		return nil, err
	}
	if s.http, err = newProxy(false); err != nil {
		s.raft.close()
		return nil, err
	}
	return s, nil
}

// commonArgs returns the arguments of every server.
func (r *run) commonArgs(s *server) []string {
	return []string{
		"serve", "--id", fmt.Sprint(s.id), "--data", filepath.Join(s.dir, "data"),
		"--http", "127.0.0.1:0", "--raft", "127.0.0.1:0", "--advertise-raft", s.raft.address(),
		"--election-timeout", r.config.ElectionTimeout.String(),
	}
}
