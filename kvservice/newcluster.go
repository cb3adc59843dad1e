package kvservice

import (
	"context"
	"errors"
	"io/fs"
	"sync/atomic"
	"time"

	"raftkv/kvservice/store"
	"raftkv/raft/server"
)

// Every store starts in the first format, and transactions, TTLs and locks need the newest one (see
// upgrade.go). An existing cluster is upgraded by its operator, because there is no way back. A new
// cluster upgrades itself, so that its users can use all features at once.
//
// A server knows that the cluster is new in two cases: it is the leader that writes the store's
// settings (the first command of every log), or it has just created its data directory as one of the
// first members. The second case holds for all first members, so the upgrade also happens if the leader
// changes before it is done.
const (
	// foundingTime is how long a new cluster retries its format upgrade, counted from when this server
	// sees the settings. If the upgrade has not succeeded by then, a member is unreachable or runs an
	// older version, and the operator must decide.
	foundingTime = time.Minute

	foundingPoll = 10 * time.Millisecond
)

// The type founding says whether this server believes that the cluster is new, and so tries to upgrade
// it.
type founding struct {
	enabled bool // set by a Node before Run; a KVService without a Node never upgrades by itself
	isNew   atomic.Bool
}

func (f *founding) begin() { f.isNew.Store(f.enabled) }
func (f *founding) end()   { f.isNew.Store(false) }

// upgradeNewCluster tries the upgrade whenever this server is the leader. It returns when the store has
// the newest format, the cluster turns out not to be new, foundingTime is over, or the server stops.
func (s *KVService) upgradeNewCluster() {
	defer s.founding.end()
	poll := time.NewTicker(foundingPoll)
	defer poll.Stop()
	var founded time.Time // when this server first saw the settings in its state
	for s.format() < store.NewestFormat && s.watching.Err() == nil {
		var written, ready bool
		s.locked(func() { _, written = s.replica.Store().Settings(); ready = s.replica.Ready() })
		if written && founded.IsZero() {
			founded = time.Now()
		}
		if written && (!s.founding.isNew.Load() || time.Since(founded) > foundingTime) {
			return
		}
		if ready {
			ctx, cancel := context.WithTimeout(s.watching, s.config.RequestTimeout)
			s.upgrade(ctx, "founding") // a refusal is ignored, because the loop retries
			cancel()
			poll.Reset(10 * foundingPoll)
		}
		select {
		case <-poll.C:
		case <-s.watching.Done():
		}
	}
}

// awaitFoundingUpgrade delays a request that needs the newest format while a new cluster is upgrading
// itself, for at most a quarter of the request timeout. Otherwise the first requests would get
// NotUpgraded.
func (s *KVService) awaitFoundingUpgrade(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, s.config.RequestTimeout/4)
	defer cancel()
	poll := time.NewTicker(foundingPoll)
	defer poll.Stop()
	for s.founding.isNew.Load() && s.format() < store.NewestFormat && ctx.Err() == nil {
		<-poll.C
	}
}

// isFirstMember reports whether this server is about to create its data directory as one of the first
// members of a cluster.
//
// It is false for a server that is the only member in its configuration. Such a server can be a gateway
// (a server that keeps its log in another system, such as etcd), whose data directory is new even if
// the cluster behind it is old. A real cluster of one server learns that it is new when it writes the
// settings.
func isFirstMember(config NodeConfig) bool {
	_, err := server.StoredIdentity(config.Data)
	return errors.Is(err, fs.ErrNotExist) && config.Join == 0 && len(config.Members) > 1
}
