package store

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/raft"
)

// One command of each kind and shape. Their bytes stand in testdata; a change
// there breaks every log on every disk.
var goldenCommands = []struct {
	name string
	c    Command
}{
	{"settings", Command{Kind: KindSettings, Stamp: 1, Nonce: Nonce{1, 2, 3}, Settings: DefaultSettings()}},
	{"open session", Command{Kind: KindOpenSession, Stamp: 300, ClientID: NewIssuedID("ABCDEFGHIJKLMNOPQRSTUVWX27"), Nonce: Nonce{15: 0xff}}},
	{"put", Command{Kind: KindPut, Stamp: 1 << 40, ClientID: "laptop", RequestID: 1, Key: "k", Value: "v"}},
	{"put without a session", Command{Kind: KindPut, Nonce: Nonce{9}, Key: "k"}},
	{"append", Command{Kind: KindAppend, Stamp: 2, ClientID: "7", RequestID: 300, AckedThrough: 299, Key: "ключ", Value: "\x00"}},
	{"compare-and-set", Command{Kind: KindCAS, Stamp: 2, ClientID: "c", RequestID: 2, Key: "k", CompareValue: "old", Value: "new"}},
	{"delete", Command{Kind: KindDelete, Stamp: 2, ClientID: "c", RequestID: 3, AckedThrough: 1, Key: "k"}},
	{"get", Command{Kind: KindGet, Stamp: 2, Nonce: Nonce{4, 5}, Key: "k"}},
	{"close session", Command{Kind: KindCloseSession, Stamp: 2, ClientID: "laptop", Nonce: Nonce{7}}},
	{"put with a key", Command{Kind: KindPut, Stamp: 2, ClientID: NewKeyID("order 17"), RequestID: 1, Key: "k", Value: "v"}},
	{"put if version", Command{Kind: KindPut, Stamp: 2, ClientID: "c", RequestID: 4, Key: "k", Value: "v", IfVersion: new(uint64(300))}},
	{"delete if absent", Command{Kind: KindDelete, Stamp: 2, Nonce: Nonce{8}, Key: "k", IfVersion: new(uint64(0))}},
	{"compare-and-set if absent", Command{Kind: KindCAS, Stamp: 2, ClientID: "c", RequestID: 5, AckedThrough: 4, Key: "k", ExpectAbsent: true, Value: "v"}},
	{"batch", Command{Kind: KindBatch, Stamp: 2, Nonce: Nonce{9}, Operations: []Command{
		{Kind: KindPut, ClientID: "c", RequestID: 6, AckedThrough: 5, Key: "k", Value: "v"},
		{Kind: KindAppend, Key: "k", Value: "w", IfVersion: new(uint64(1))},
		{Kind: KindCAS, ClientID: NewKeyID("order 18"), RequestID: 1, Key: "k", CompareValue: "old", Value: "new"},
		{Kind: KindGet, Key: "k"},
	}}},
	{"mark", Command{Kind: KindMark, Stamp: 2, Nonce: Nonce{10}}},
	{"settings that report duplicates", Command{Kind: KindSettings, Stamp: 1, Nonce: Nonce{1, 2, 3}, Settings: reporting(DefaultSettings())}},
	{"batch with a key", Command{Kind: KindBatch, Stamp: 2, ClientID: NewKeyID("order 19"), RequestID: 1, Operations: []Command{
		{Kind: KindPut, Key: "k", Value: "v"},
		{Kind: KindDelete, Key: "k", IfVersion: new(uint64(1))},
		{Kind: KindGet, Key: "k"},
	}}},
	{"put with a TTL", Command{Kind: KindPutTTL, Stamp: 2, ClientID: "c", RequestID: 7, Key: "k", Value: "v", TTLMillis: 300}},
	{"add", Command{Kind: KindAdd, Stamp: 2, Nonce: Nonce{11}, Key: "k", Amount: 1}},
	{"add with a minimum", Command{Kind: KindAdd, Stamp: 2, ClientID: "c", RequestID: 8, Key: "k", Amount: -100, Min: new(int64(-1))}},
	{"renew", Command{Kind: KindRenew, Stamp: 2, Nonce: Nonce{12}, Key: "k", IfVersion: new(uint64(7)), TTLMillis: 300}},
	{"transaction", Command{Kind: KindTxn, Stamp: 2, ClientID: "c", RequestID: 9, AckedThrough: 8, Operations: []Command{
		{Kind: KindCheck, Key: "lock", IfVersion: new(uint64(7))},
		{Kind: KindAdd, Key: "a", Amount: 2},
		{Kind: KindDelete, Key: "b"},
	}}},
	{"batch with an add", Command{Kind: KindBatch, Stamp: 2, Nonce: Nonce{13}, Operations: []Command{{Kind: KindAdd, Key: "k", Amount: 1}}}},
	{"tick", Command{Kind: KindTick, Stamp: 2}},
	{"raise limits", Command{Kind: KindRaiseLimits, Stamp: 2, Nonce: Nonce{14}, Settings: Settings{RetentionMillis: 1, Places: 1_000_000}}},
	{"put with a long key", Command{Kind: KindPut, Stamp: 2, ClientID: NewKeyID(strings.Repeat("K", 65)), RequestID: 1, Key: "k"}},
}

func TestGoldenBytes(t *testing.T) {
	var lines strings.Builder
	for _, g := range goldenCommands {
		fmt.Fprintf(&lines, "%s: %x\n", g.name, g.c.Encode())
	}
	want := golden(t, "commands.txt", []byte(lines.String()))
	require.Equal(t, string(want), lines.String())

	for _, line := range strings.Split(strings.TrimSpace(string(want)), "\n") {
		name, text, _ := strings.Cut(line, ": ")
		b, err := hex.DecodeString(text)
		require.NoError(t, err)
		c, err := Decode(b)
		require.NoError(t, err, name)
		for _, g := range goldenCommands {
			if g.name == name {
				require.Equal(t, g.c, c)
			}
		}
	}
}

// The store does not apply a command of a newer version. After an upgrade the server
// goes on from there.
func TestNewerVersionIsNotApplied(t *testing.T) {
	l := newLog(t)
	b := appending("laptop", 1, "x", "a").Encode()
	b[0] = commandVersion + 1
	before := l.a.Hash()
	_, err := l.a.Apply(raft.CommitEntry{Index: 2, Command: b})
	require.ErrorIs(t, err, ErrNewerVersion)
	require.EqualError(t, err, fmt.Sprintf("store: a command has version %d, this program reads versions up to %d: a newer version of raftkv wrote this; install that version or a later one", NewestFormat+1, NewestFormat))
	require.Equal(t, before, l.a.Hash())
	require.EqualValues(t, 1, l.a.AppliedIndex())
}

// The fingerprint stands in the replicated state, so it is pinned as well.
func TestGoldenFingerprint(t *testing.T) {
	id := Command{Kind: KindPut, ClientID: "c", RequestID: 1, Key: "k", Value: "v"}.Identity()
	require.Equal(t, "24fa61ba517955ac0c875d9dff217fe2ea57bb6f7cdfa4c6599e6676c7c8141b", hex.EncodeToString(id.Fingerprint[:]))
}

func TestDecodeSharesNoMemory(t *testing.T) {
	b := Command{Kind: KindPut, ClientID: "client", RequestID: 1, Key: "key", Value: "value"}.Encode()
	c, err := Decode(b)
	require.NoError(t, err)
	clear(b)
	require.Equal(t, Command{Kind: KindPut, ClientID: "client", RequestID: 1, Key: "key", Value: "value"}, c)
}

// Any bytes are either exactly what Encode writes for the command that they hold, or are
// refused. A store that finds them in its log goes on.
func FuzzCommand(f *testing.F) {
	for _, g := range goldenCommands {
		b := g.c.Encode()
		f.Add(b)
		f.Add(b[:len(b)-1])
		f.Add(append(bytes.Clone(b), 0))
	}
	f.Add([]byte{})
	f.Add([]byte{commandVersion + 1})
	f.Add([]byte{commandVersion, 0x80, 0})
	f.Fuzz(func(t *testing.T, b []byte) {
		c, err := Decode(b)
		if err == nil && !bytes.Equal(b, c.Encode()) {
			t.Fatalf("%x decodes to %+v, which encodes to %x", b, c, c.Encode())
		}
		m := New()
		settings := Command{Kind: KindSettings, Settings: DefaultSettings()}.Encode()
		for i, command := range [][]byte{settings, b, b} {
			applied, applyErr := m.Apply(raft.CommitEntry{Index: raft.Index(i + 1), Command: command})
			if applyErr != nil {
				if isOlderVersion(b[0]) {
					require.ErrorIs(t, applyErr, errOlderVersion)
				} else {
					require.ErrorIs(t, applyErr, ErrNewerVersion)
				}
				require.Equal(t, err, applyErr)
				return
			}
			require.NotEmpty(t, applied.Result.Status)
			require.NotEmpty(t, applied.Result.Outcome)
		}
		if err == nil && c.Kind == KindRaiseLimits { // a store accepts only the settings that it has
			raised := DefaultSettings()
			raised.Places, raised.RetentionMillis = m.settings.Places, m.settings.RetentionMillis
			settings = Command{Kind: KindSettings, Settings: raised}.Encode()
		}
		applied, err := m.Apply(raft.CommitEntry{Index: 4, Command: settings})
		require.NoError(t, err)
		require.Equal(t, EventCommitted, applied.Event)
	})
}

// Settings that arrive later are refused or change nothing, so they must not upgrade the store either.
func TestOnlyTheFirstSettingsAndATickHaveTheNewestFormat(t *testing.T) {
	settings := &Command{Kind: KindSettings, Settings: DefaultSettings()}
	st := New()
	require.EqualValues(t, NewestFormat, st.Encode(settings)[0])

	applyNext(t, st, settings.Encode())
	applyNext(t, st, st.Encode(settings))
	applyNext(t, st, st.Encode(&Command{Kind: KindPut, Key: "x"}))
	require.Equal(t, 1, st.Format())

	applyNext(t, st, st.Encode(&Command{Kind: KindTick}))
	require.Equal(t, NewestFormat, st.Format())
}
