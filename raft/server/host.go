package server

import (
	"math/rand/v2"
	"runtime"
	"slices"
	"time"

	"raftkv/raft"
	"raftkv/raft/loop"
)

// host carries out the module's effects. raft.Effects.CarryOut calls it from the
// loop. The methods that need no goroutine, clock or network are those of loop.Loop.
type host struct {
	*loop.Loop
	s *Server
}

func (h host) Send(messages []raft.Message) {
	if filled := h.s.dropUnsendable(h.FillIn(messages)); len(filled) > 0 {
		h.s.transport.Send(filled)
		// The transport writes in goroutines of its own. Let them run now, or the messages
		// can wait for a processor while this one writes to the disk or applies entries.
		runtime.Gosched()
	}
}

func (h host) Save(save raft.Save) error {
	began := time.Now()
	if err := h.s.config.Storage.Save(save); err != nil {
		return err
	}
	h.Saved(save, time.Since(began))
	h.s.since.Store(uint64(h.MemberSince()))
	return nil
}

func (h host) Receive(chunk raft.Chunk) (raft.Event, error) {
	event, err := h.Loop.Receive(chunk)
	if chunk.Last() {
		h.s.received.Store(nil)
	} else {
		h.s.received.Store(&receivedPart{chunk.Offset + uint64(len(chunk.Data)), time.Now()})
	}
	return event, err
}

func (h host) Commit(entries []raft.CommitEntry) {
	if len(entries) > 0 {
		h.s.commits <- entries
	}
}

func (h host) SetTimers(changes raft.Timers) { h.Loop.SetTimers(h.s.now(), rand.Uint64(), changes) }

// deliverCommits sends committed entries to CommitChan, as fast as the receiver
// takes them.
func (s *Server) deliverCommits() {
	for entries := range s.commits {
		for _, e := range entries {
			if !s.prepare(&e) {
				return
			}
			select {
			case s.config.CommitChan <- e:
			case <-s.quit:
				if e.Installed != nil {
					_ = e.Installed.Data.Close() // nothing was written
				}
				return
			}
		}
		s.noteApplied(entries[len(entries)-1].Index)
	}
}

// prepare makes a committed entry ready for the state machine. If it returns false, the server is ending.
func (s *Server) prepare(e *raft.CommitEntry) bool {
	s.history.add(e)
	if !s.config.ShareCommands {
		e.Command = slices.Clone(e.Command) // a follower can still need the log's bytes
	}
	if e.Kind == raft.EntrySnapshot {
		e.Installed.Configuration = cloneConfiguration(e.Installed.Configuration)
		var err error
		if e.Installed.Data, err = s.config.Storage.OpenSnapshot(e.Index); err != nil {
			s.fail(err)
			return false
		}
	}
	return true
}

// noteApplied tells the module that the entries up to applied have reached the state machine.
func (s *Server) noteApplied(applied raft.Index) {
	s.inbox.addApplied(applied)
	if applied >= s.Status().LastApplied+raft.MaxUnapplied/2 {
		s.inbox.signal() // otherwise the module would soon stop handing out entries
	}
}
