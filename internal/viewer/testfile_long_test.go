//go:build long

package viewer

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/rafttest"
	"raftkv/rafttest/part8"
)

func TestEndOfALongRunShowsTheFaultsThatStillApply(t *testing.T) {
	file := recordingOfFailure(t, func(failed failedTest) {
		c := rafttest.NewKVSeed(failed, 1, 5, part8.NewService)
		c.Crash(c.Server(1))
		c.Isolate(c.Server(2))
		c.Delay(0.5)
		c.Delay(0)
		c.LoseAnswersTo(c.Client())
		c.RunFor(10 * time.Minute) // long enough to drop events twice
	})
	run, err := followFile(t, file)
	require.NoError(t, err)
	require.Contains(t, run.About, "Only the end")

	states := map[int]string{}
	var cut [][2]int
	var faults []string
	for _, frame := range run.Frames {
		for _, s := range frame.World.Servers {
			states[s.ID] = s.State
		}
		if frame.World.Cut != nil {
			cut = frame.World.Cut
		}
		if frame.Line.Turn == "fault" {
			faults = append(faults, frame.Line.Text)
		}
	}
	require.Len(t, states, 5)
	require.Equal(t, "down", states[1])
	require.Equal(t, [][2]int{{1, 2}, {2, 3}, {2, 4}, {2, 5}}, cut)
	require.Equal(t, []string{
		"Server 1 crashes.",
		"An earlier fault still applies: server 2 is cut off.",
		"An earlier fault still applies: answers to client A get lost.",
	}, faults)
}
