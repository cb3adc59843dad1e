package kvtest_test

import (
	"testing"

	"github.com/fortytw2/leaktest"
	"github.com/stretchr/testify/require"

	"raftkv/kvservice/kvtest"
)

// Replace the client's calls by your program.
func TestNothingIsLostWithTheLeader(t *testing.T) {
	kvtest.Run(t, func(t *testing.T, c *kvtest.Cluster) {
		kv := c.Client()
		_, err := kv.Put(t.Context(), "cart", "pen;")
		require.NoError(t, err)
		c.CrashLeader()
		_, err = kv.Append(t.Context(), "cart", "ink;")
		require.NoError(t, err)
		got, err := kv.Get(t.Context(), "cart")
		require.NoError(t, err)
		require.Equal(t, "pen;ink;", got.Value)
	})
}

func TestEveryServerCrashesAndIsCutOff(t *testing.T) {
	t.Cleanup(leaktest.Check(t))
	c := kvtest.Start(t)
	kv := c.Client()
	want := ""
	add := func(word string) {
		want += word
		_, err := kv.Append(t.Context(), "x", word)
		require.NoError(t, err)
	}
	for range 3 {
		dead := c.CrashLeader()
		require.NotEqual(t, dead, c.Leader())
		add("a")
		c.Restart(dead)
		cut := c.Leader()
		c.Cut(cut)
		require.NotEqual(t, cut, c.Leader())
		add("b")
		c.Heal()
	}
	got, err := kv.Get(t.Context(), "x")
	require.NoError(t, err)
	require.Equal(t, want, got.Value)
}
