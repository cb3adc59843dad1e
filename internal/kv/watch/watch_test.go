package watch

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/kvservice/store"
	"raftkv/raft"
)

// server is a store with its table of watches.
type server struct {
	t *testing.T
	Table
	state *store.Store
}

func newServer(t *testing.T) *server {
	s := &server{t: t, state: store.New()}
	s.apply(store.Command{Kind: store.KindSettings, Settings: store.DefaultSettings()})
	return s
}

func (s *server) apply(c store.Command) {
	_, err := s.state.Apply(raft.CommitEntry{Index: s.state.AppliedIndex() + 1, Kind: raft.EntryCommand, Command: c.Encode()})
	require.NoError(s.t, err)
	s.Changed(s.state.Changed())
}

func (s *server) put(key, value string) {
	s.apply(store.Command{Kind: store.KindPut, Key: key, Value: value})
}

// read returns the answer to a request without a tag.
func (s *server) read(r api.WatchRequest) *api.WatchResponse {
	w := New(&r, func() {})
	s.Look(w, s.state)
	w.Compare()
	answer, ok := w.Response().(*api.WatchResponse)
	require.True(s.t, ok)
	return answer
}

func TestWriteBetweenReadingAndWaiting(t *testing.T) {
	s, woken := newServer(t), 0
	w := New(&api.WatchRequest{Key: "x", Tag: tagOf(nil)}, func() { woken++ })
	w.Confirmed()
	s.Look(w, s.state)
	s.put("x", "1")
	s.put("x", "2")
	w.Compare()
	require.Equal(t, Wait, w.Step())
	require.Equal(t, 1, woken)
	w.Woken()
	s.Look(w, s.state)
	w.Compare()
	require.Equal(t, Answer, w.Step())
}

func TestWatchesShareOnlyTheSameState(t *testing.T) {
	s := newServer(t)
	s.put("a", "1")
	s.put("ab", "2")
	require.Len(t, s.read(api.WatchRequest{Prefix: new("a")}).Items, 2)
	require.Len(t, s.read(api.WatchRequest{Key: "a"}).Items, 1)
	require.Len(t, s.read(api.WatchRequest{Prefix: new("a")}).Items, 2)
	require.Len(t, s.read(api.WatchRequest{Prefix: new("a"), Limit: 1}).Items, 1)
	s.put("a", "3")
	require.Equal(t, "3", s.read(api.WatchRequest{Prefix: new("a"), Limit: 1}).Items[0].Value)
}

func TestTagTellsStatesApart(t *testing.T) {
	seen := map[string]bool{}
	for _, items := range [][]api.Item{
		nil, {{Key: "a"}}, {{Key: "a", Version: 1}}, {{Key: "a", Value: "b"}}, {{Key: "a", Value: "c"}}, {{Key: "ab"}}, {{Key: "a"}, {Key: "b"}},
	} {
		require.False(t, seen[tagOf(items)], items)
		seen[tagOf(items)] = true
	}
}

// While watches come and go, a write wakes exactly the watches that cover its key.
func TestTableWakesTheRightWatches(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	texts := []string{"", "a", "b", "aa", "ab", "aab"}
	s := newServer(t)
	watches, woken := make([]*Watch, 4), make([]bool, 4)
	for range 2000 {
		i := random.IntN(len(watches))
		if watches[i] != nil {
			s.Remove(watches[i])
		}
		r := api.WatchRequest{Prefix: &texts[random.IntN(len(texts))]}
		if *r.Prefix != "" && random.IntN(2) == 0 {
			r = api.WatchRequest{Key: *r.Prefix}
		}
		watches[i] = New(&r, func() { woken[i] = true })
		key, want := texts[1+random.IntN(len(texts)-1)], make([]bool, len(watches))
		for j, w := range watches {
			if w != nil {
				s.Look(w, s.state)
				want[j] = key == w.target.text || w.target.isPrefix && strings.HasPrefix(key, w.target.text)
			}
		}
		clear(woken)
		s.put(key, "v")
		require.Equal(t, want, woken)
	}
	for _, w := range watches {
		s.Remove(w)
	}
	require.Zero(t, s.Len()+len(s.byTarget)+len(s.lengths))
	require.Nil(t, s.last)
}
