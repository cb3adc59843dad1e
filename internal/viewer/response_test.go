package viewer

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/internal/explore"
	"raftkv/rafttest"
	"raftkv/rafttest/part8"
)

// untouched is a value that largeStoreRecording writes once.
var untouched = strings.Repeat("u", 900)

// largeStoreRecording appends the digits 0 to 9 to one key of a large store, with a restart halfway through.
func largeStoreRecording(t *testing.T) string {
	t.Helper()
	return recordingOfFailure(t, func(failed failedTest) {
		c := rafttest.NewKVSeed(failed, 1, 3, part8.NewService)
		client := c.Client()
		client.Put("large", untouched)
		for i := range 10 {
			client.Append("x", fmt.Sprint(i))
			if i == 4 {
				c.Crash(c.Server(3))
				c.Restart(c.Server(3))
			}
			c.WaitDataEqual()
		}
	})
}

func TestUnchangedValuesAreNotRepeated(t *testing.T) {
	file := largeStoreRecording(t)
	run, err := followFile(t, file)
	require.NoError(t, err)
	var versions []string
	for _, frame := range run.Frames {
		for _, s := range frame.World.Servers {
			if s.ID == 1 && s.Data["x"] != "" {
				require.Equal(t, untouched, s.Data["large"])
				versions = append(versions, s.Data["x"])
			}
		}
	}
	require.Equal(t, strings.Fields("0 01 012 0123 01234 012345 0123456 01234567 012345678 0123456789"), slices.Compact(versions))

	response, err := json.Marshal(newRunResponse(run))
	require.NoError(t, err)
	const copies = 3*2 + 1 // whenever one of three servers gains one of two keys, and after the restart
	require.Equal(t, copies, strings.Count(file, `"large":"`+untouched))
	require.Equal(t, copies, strings.Count(string(response), `"large":"`+untouched))
}

func TestRunOfALinkIsSentWhole(t *testing.T) {
	run, err := followFile(t, largeStoreRecording(t))
	require.NoError(t, err)
	require.Empty(t, newRunResponse(explore.Run{Frames: run.Frames}).Changed)
}
