package machine

import (
	"encoding/hex"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/raft"
)

// A program that has used this package in release 0.1 is rebuilt with the current code, and continues
// with its existing log.
func TestLogOf88035ebGoesOn(t *testing.T) {
	settings := Command{Kind: KindSettings, Nonce: Nonce{1}, Settings: DefaultSettings()}
	settings.Settings.MaxSessions, settings.Settings.MaxKeys = 100_000, 100_000
	first := Command{Kind: KindAppend, ClientID: "me", RequestID: 1, Key: "k", Value: "a"}
	second := Command{Kind: KindAppend, ClientID: "me", RequestID: 2, Key: "k", Value: "b"}
	get := Command{Kind: KindGet, Nonce: Nonce{2}, Key: "k"}
	batch := Command{Kind: KindBatch, Nonce: Nonce{3}, Operations: []Command{second, {Kind: KindGet, Key: "k"}}}

	m := New()
	apply := func(c Command, b []byte) Result {
		decoded, err := Decode(b)
		require.NoError(t, err)
		require.Equal(t, c, decoded)
		applied, err := m.Apply(raft.CommitEntry{Index: m.AppliedIndex() + 1, Term: 1, Kind: raft.EntryCommand, Command: b})
		require.NoError(t, err)
		require.Equal(t, c.Identity(), applied.Identity)
		return applied.Result
	}
	older := func(text string) []byte {
		b, err := hex.DecodeString(text)
		require.NoError(t, err)
		return b
	}
	apply(settings, older("020000000100000000000000000000000000000001800880800480804080b89929a08d06a08d06"))
	apply(first, older("0100026d65010004016b0161"))
	require.Equal(t, "a", apply(get, older("010000000200000000000000000000000000000007016b")).Value)

	require.True(t, apply(first, first.Encode()).Duplicate)
	apply(batch, batch.Encode())
	require.Equal(t, "ab", apply(get, get.Encode()).Value)
	require.Equal(t, 1, m.Clone().Sessions())
}

func TestNewLogTakesOldSettings(t *testing.T) {
	m, want := New(), Settings{Window: 8, SessionBytes: 100, ValueBytes: 10}.WithDefaults()
	_, err := m.Apply(raft.CommitEntry{Index: 1, Term: 1, Kind: raft.EntryCommand, Command: Command{Kind: KindSettings, Nonce: Nonce{1}, Settings: want}.Encode()})
	require.NoError(t, err)
	got, written := m.Settings()
	require.True(t, written)
	require.Equal(t, want, got)
}
