package kvservice

import (
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/raft"
)

// cutEngine is an Engine that only records which servers are cut off.
type cutEngine struct {
	Engine
	cut map[raft.ServerID]bool
}

func (e cutEngine) Cut(id raft.ServerID)  { e.cut[id] = true }
func (e cutEngine) Heal(id raft.ServerID) { delete(e.cut, id) }

func (cutEngine) Configuration() (raft.Configuration, raft.Index) {
	return raft.NewConfiguration(1, 2, 3), 0
}

// An isolated node does not learn that server 4 has joined.
func TestHealEndsTheCutOfAServerThatIsNotAMemberYet(t *testing.T) {
	engine := cutEngine{cut: map[raft.ServerID]bool{}}
	n := &Node{raft: engine}
	for range 2 {
		engine.Cut(2) // a program that sets NodeConfig.Open has the engine too
		n.Cut(3)
		n.Cut(4)
		require.Len(t, engine.cut, 3)
		n.Heal()
		require.Empty(t, engine.cut)
	}
}
