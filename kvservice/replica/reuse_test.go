package replica

import (
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/kvservice/store"
	"raftkv/raft"
)

// The store reuses the memory of a batch's results, so this test overwrites that memory after each entry.
func TestAnswersOutliveTheirEntry(t *testing.T) {
	l, model := leader(t), store.New()
	var reused []store.Applied
	l.config.Applied = func(_ raft.CommitEntry, a store.Applied) { reused = a.Operations }
	l.ready()
	expected := func(c store.Command) store.Applied {
		a, err := model.Apply(raft.CommitEntry{Index: model.AppliedIndex() + 1, Command: c.Encode()})
		require.NoError(t, err)
		return a
	}
	expected(store.Command{Kind: store.KindSettings, Settings: l.config.Settings})
	random := rand.New(rand.NewPCG(3, 4))
	var got, want []store.Applied
	for range 500 {
		c := drawCommand(random)
		got, want = append(got, l.ask(c)), append(want, expected(c))
		for i := range reused {
			reused[i] = store.Applied{Result: store.Result{Value: "overwritten"}}
		}
	}
	for i := range want {
		require.Equal(t, results(want[i]), results(got[i]))
	}
}

func results(entry store.Applied) []store.Result {
	all := []store.Result{entry.Result}
	for _, o := range entry.Operations {
		all = append(all, o.Result)
	}
	return all
}

func TestBatchAnswersOnlyTheSameSingleWrite(t *testing.T) {
	l := leader(t)
	l.ready()
	put := store.Command{Kind: store.KindPut, Key: "k", Value: "v", ClientID: "ann", RequestID: 1}
	other := put
	other.Value = "w"
	var same, differs answerHost
	l.Write(&same, 0, new(put))
	l.Write(&differs, 0, new(other))
	l.applyCommand(store.Command{Kind: store.KindBatch, Operations: []store.Command{put}})
	require.Equal(t, api.StatusOK, same.applied.Result.Status)
	require.True(t, same.applied.Result.Duplicate)
	require.Zero(t, differs.applied)

	l.applyCommand(other)
	require.Equal(t, api.StatusRequestMismatch, differs.applied.Result.Status)
	require.Zero(t, l.waiters.numbered)
}
