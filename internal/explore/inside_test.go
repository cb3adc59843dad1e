package explore

import (
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/internal/labs/fields"
	"raftkv/internal/trace"
	"raftkv/rafttest"
)

func TestInspectShowsEachStepAndChangesNothing(t *testing.T) {
	const link = "part=part7&do=20:crash+2"
	run := Inspect(link, func() []string { return []string{"printed"} })
	require.Equal(t, Follow(link).Frames, run.Frames)
	names := func(in Inside) []string { return rafttest.Map(in.Groups, func(g trace.Group) string { return g.Name }) }
	require.Len(t, run.Insides[0], 3)
	require.Equal(t, []string{trace.Disk, "KVService", "ConsensusModule"}, names(run.Insides[0][0]))
	require.Equal(t, []string{"printed"}, run.Insides[1][0].Prints)
	require.Equal(t, []string{trace.Disk}, names(run.Insides[21][0]), "only the disk survives the crash")
}

func TestFieldsOfAnyType(t *testing.T) {
	type ring struct{ next *ring }
	type ConsensusModule struct {
		mu    *sync.Mutex
		wait  time.Duration
		since time.Time
		acks  map[int]*bool
		data  []byte
		long  []int
		ring  *ring
	}
	cm := &ConsensusModule{new(sync.Mutex), time.Second, time.Unix(61, 0), map[int]*bool{10: nil, 9: new(true)}, []byte{0xff}, make([]int, 1000), &ring{}}
	cm.ring.next = cm.ring
	require.Equal(t, [][2]string{
		{"wait", "1s"}, {"since", "00:01:01.000"}, {"acks", "{9:true 10:nil}"}, {"data", "(1 bytes)"},
		{"long", "[(992 more) 0 0 0 0 0 0 0 0]"}, {"ring", "{next:{next:{next:…}}}"},
	}, fields.Of(struct{ cm *ConsensusModule }{cm})[0].Fields)
	require.Nil(t, fields.Report(cm), "a plain check does not pay for the fields")
}
