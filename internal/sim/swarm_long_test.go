//go:build long

package sim

import (
	"testing"

	"raftkv/internal/core"
)

func TestManySeeds(t *testing.T) {
	for _, p := range Profiles() {
		t.Run(p.Name, func(t *testing.T) {
			t.Parallel()
			Swarm(t, core.Raft, p, 200)
		})
	}
}
