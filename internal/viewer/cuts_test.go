package viewer

import (
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/internal/scenario"
)

func TestCutsAndHealsAreTold(t *testing.T) {
	for _, c := range []struct {
		lines, want string
		drawn       [][2]int
	}{
		{"cut 1<->2 1<->3", "Server 1 is isolated.", [][2]int{{1, 2}, {1, 3}}},
		{"cut *->2 2->*", "Server 2 is isolated.", [][2]int{{1, 2}, {2, 3}}},
		{"cut 3<->1", "Servers 3 and 1 can no longer reach each other.", [][2]int{{1, 3}}},
		{"cut 2->3", "Server 2 can no longer send to server 3.", nil},
		{"cut 1<->*\nheal 1<->3", "Servers 1 and 3 can reach each other again.", [][2]int{{1, 2}}},
		{"cut 1<->*\nheal 3->1", "Server 3 can send to server 1 again.", [][2]int{{1, 2}}},
		{"cut 1<->*\nheal 1<->*", "Server 1 is reconnected.", nil},
		{"cut 1<->*\nheal *->*", "All connections work again.", nil},
	} {
		story, err := scenario.Parse("story", "# A title.\n\ncluster 1 2 3\n"+c.lines)
		require.NoError(t, err)
		r := newRecording()
		story.Trace(r.take)
		frame := r.Frames[len(r.Frames)-2]
		require.Equal(t, c.want, frame.Line.Text)
		require.ElementsMatch(t, c.drawn, frame.World.Cut, c.lines)
	}
}
