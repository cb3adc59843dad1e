package kvservice

import (
	"fmt"
	"sync/atomic"
	"time"

	"raftkv/api"
	"raftkv/kvservice/store"
	"raftkv/raft"
)

// If a server has no room for its log, it stops. So the leader refuses writes that store more while
// its disk still has room: for the log of deletes, and for the next snapshot.
const reservedLog = 64 << 20

// roomCheck is how often the leader looks. Meanwhile its writes take much less than reservedLog.
const roomCheck = 100 * time.Millisecond

// diskRoom is what the leader has found lately.
type diskRoom struct {
	next     atomic.Int64 // when to look again, as time since start
	short    atomic.Bool
	snapshot atomic.Uint64 // bytes of the newest one
}

// refuseForRoom returns the answer to a command for which there is no room, and nil if there is.
func (s *KVService) refuseForRoom(command *store.Command) api.Response {
	if !storesMore(command) || s.raft.Status().State != raft.Leader {
		return nil
	}
	now, next := int64(s.now()), s.room.next.Load()
	if now >= next && s.room.next.CompareAndSwap(next, now+int64(roomCheck)) {
		free, known := s.raft.FreeBytes()
		s.room.short.Store(known && free < reservedLog+s.room.snapshot.Load())
	}
	if !s.room.short.Load() {
		return nil
	}
	return s.refuse(api.StatusDiskFull, fmt.Sprintf(
		"the disk of server %d, the leader, is nearly full; nothing was done; "+
			"make room, move the leadership, or delete keys and run raftkv snapshot take", s.config.ID))
}

// storesMore reports whether a command can make the store larger.
func storesMore(c *store.Command) bool {
	switch c.Kind {
	case store.KindPut, store.KindAppend, store.KindCAS:
		return true
	}
	for i := range c.Operations {
		if storesMore(&c.Operations[i]) {
			return true
		}
	}
	return false
}
