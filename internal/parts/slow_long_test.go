//go:build long

package parts

import (
	"testing"

	"raftkv/internal/sim"
)

// Seeds of the simulator.

func TestPart1Seeds(t *testing.T) { sim.Swarm(t, Part1, sim.Elections, 15) }
func TestPart2Seeds(t *testing.T) { sim.Swarm(t, Part2, sim.Commands, 10) }
func TestPart3Seeds(t *testing.T) { sim.Swarm(t, Part3, sim.Persistence, 10) }
func TestPart6Seeds(t *testing.T) { sim.Swarm(t, Part6, sim.ForPart(6), 2) }
func TestPart7Seeds(t *testing.T) { sim.Swarm(t, Part7, sim.ForPart(7), 2) }
func TestPart8Seeds(t *testing.T) { sim.Swarm(t, Part8, sim.ForPart(8), 2) }

// TestEachStoryCatchesABug would notice a stale quotation too, but it runs only in the long set.
func TestPlantedBugsQuoteCurrentCode(t *testing.T) {
	for _, b := range plantedBugs() {
		if b.dir != sample {
			t.Run(b.story, func(t *testing.T) { changedFiles(t, b.dir, b.change) })
		}
	}
}
