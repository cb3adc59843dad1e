//go:build long

package parts

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"raftkv/internal/core"
	"raftkv/internal/sim"
)

// This runs more seeds for parts 6 to 8. The runs must also exercise the feature that each part adds;
// otherwise they would pass without testing it.
func TestLaterPartsMoreSeeds(t *testing.T) {
	for _, p := range []struct {
		number  int
		start   core.New
		reaches []sim.Event
	}{
		{6, Part6, []sim.Event{sim.SnapshotTaken, sim.SnapshotInstalled, sim.TailDropped}},
		{7, Part7, []sim.Event{sim.SnapshotInstalled, sim.ReadFailed, sim.FollowerRead}},
		{8, Part8, []sim.Event{sim.SnapshotInstalled, sim.ReadFailed, sim.JointLeft, sim.JointLeftByAnother, sim.LeaderRemovedItself}},
	} {
		var coverage sim.Coverage
		for seed := uint64(1); seed <= 25; seed++ {
			report := sim.RunSeed(sim.Config{New: p.start, Profile: sim.ForPart(p.number)}, seed)
			assert.Nil(t, report.Failure, "part %d, seed %d", p.number, seed)
			coverage.Add(&report.Coverage)
		}
		for _, event := range p.reaches {
			assert.NotZero(t, coverage[event], "part %d: %v", p.number, event)
		}
	}
}
