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

// room is what the leader has found lately.
type room struct {
	state atomic.Uint64 // store.Store.Bytes

	// Of the disk:
	next     atomic.Int64 // when to look again, as time since start
	short    atomic.Bool
	snapshot atomic.Uint64 // bytes of the newest one
}

// refuseForRoom returns the answer to a command for which there is no room, and nil if there is.
func (s *KVService) refuseForRoom(command *store.Command) api.Response {
	if !command.Grows() || s.raft.Status().State != raft.Leader {
		return nil
	}
	// Only the leader decides, before the log. If Apply refused, servers with different limits
	// would have different states.
	if limit, has := s.config.MemoryBytes, s.room.state.Load(); limit > 0 && has >= limit {
		return s.refuse(api.StatusDiskFull, fmt.Sprintf(
			"the store takes %d bytes of memory, and the limit of server %d, the leader, is %d; "+
				"nothing was done; delete keys, or raise the limit", has, s.config.ID, limit))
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
