package hashicorp

import (
	"testing"

	"github.com/hashicorp/raft"

	"raftkv/internal/others/bugs"
	"raftkv/rafttest"
	"raftkv/rafttest/bubble"
)

// TestPlantedBug runs the stories with the bug that the -bug flag selects, so it is expected to fail.
func TestPlantedBug(t *testing.T) {
	if bugs.Is("") {
		t.Skip("choose a bug with -bug")
	}
	rafttest.Conformance(t, bubble.Start(newBuggyServer))
}

// buggyServer wraps the adapter and adds the planted bug.
type buggyServer struct{ *server }

func newBuggyServer(b *bubble.Server, d *disk) buggyServer {
	if d.InmemStore != nil {
		lose(d)
	}
	return buggyServer{newServer(b, d)}
}

// Answer alters a request before the server sees it, or alters the server's reply.
func (s buggyServer) Answer(from int, request any) any {
	if m, ok := request.(*raft.AppendEntriesRequest); ok && bugs.Is("before") {
		if last, _ := s.store.LastIndex(); m.PrevLogEntry > 0 && m.PrevLogEntry <= last {
			m.PrevLogTerm = uint64(s.entry(m.PrevLogEntry).Term)
		}
	}
	response := s.server.Answer(from, request)
	switch r := response.(type) {
	case *raft.RequestVoteResponse:
		r.Granted = r.Granted || bugs.Is("everyone")
	case *raft.RequestPreVoteResponse:
		r.Granted = r.Granted || bugs.Is("everyone")
	case *raft.AppendEntriesResponse:
		r.Success = r.Success || bugs.Is("confirms")
	}
	return response
}

// lose removes the vote or the last entry from a disk, if that is the planted bug.
func lose(d *disk) {
	d.InmemStore = restored(d.InmemStore) // the crashed server still holds the original
	if bugs.Is("vote") {
		must(d.SetUint64([]byte("LastVoteTerm"), 0))
	}
	last, err := d.LastIndex()
	must(err)
	if bugs.Is("entry") && last > 1 { // entry 1 has the members
		must(d.DeleteRange(last, last))
	}
}
