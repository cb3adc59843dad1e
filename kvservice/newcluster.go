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

// A new cluster upgrades itself, so that its users need no such step. A server knows that the
// cluster is new if it writes the settings, or if it has made its data directory as a first member.
// All first members know it then, so a change of the leader does no harm.
const (
	// foundingTime is how long after the settings the leader tries. A cluster that could not
	// upgrade in this time has an older member, and only its operator can decide.
	foundingTime = time.Minute

	foundingPoll = 10 * time.Millisecond
)

// founding is the time in which a new cluster upgrades itself.
type founding struct {
	enabled bool // only a Node does it; set before Run
	isNew   atomic.Bool
}

func (f *founding) begin() { f.isNew.Store(f.enabled) }
func (f *founding) end()   { f.isNew.Store(false) }

// upgradeNewCluster runs until the server knows that the cluster is not new, or no longer.
func (s *KVService) upgradeNewCluster() {
	defer s.founding.end()
	poll := time.NewTicker(foundingPoll)
	defer poll.Stop()
	var founded time.Time // when this server saw the settings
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
			s.upgrade(ctx, "founding") // after a refusal it tries again
			cancel()
			poll.Reset(10 * foundingPoll)
		}
		select {
		case <-poll.C:
		case <-s.watching.Done():
		}
	}
}

// awaitFoundingUpgrade gives a new cluster a moment to upgrade itself, for the first requests.
func (s *KVService) awaitFoundingUpgrade(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, s.config.RequestTimeout/4)
	defer cancel()
	poll := time.NewTicker(foundingPoll)
	defer poll.Stop()
	for s.founding.isNew.Load() && s.format() < store.NewestFormat && ctx.Err() == nil {
		<-poll.C
	}
}

// isFirstMember reports whether a server is about to make its data directory as one of the first
// members. A gateway's directory is new also if its cluster is not, and it is its own only member.
func isFirstMember(config NodeConfig) bool {
	_, err := server.StoredIdentity(config.Data)
	return errors.Is(err, fs.ErrNotExist) && config.Join == 0 && len(config.Members) > 1
}
