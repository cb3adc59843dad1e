package store

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/api"
)

// The numbers and formats of released kinds. A new kind needs a new format: add it at the end,
// and never change a line.
func TestReleasedKinds(t *testing.T) {
	released := []struct {
		kind   Kind
		format byte
	}{
		1: {KindSettings, 1}, 2: {KindOpenSession, 1}, 3: {KindCloseSession, 1}, 4: {KindMark, 1}, 5: {KindBatch, 1},
		6: {KindGet, 1}, 7: {KindPut, 1}, 8: {KindAppend, 1}, 9: {KindCAS, 1}, 10: {KindDelete, 1},
		11: {KindPutTTL, 4}, 12: {KindAdd, 4}, 13: {KindRenew, 4}, 14: {KindCheck, 4}, 15: {KindTxn, 4},
		16: {KindTick, 4}, 17: {KindRaiseLimits, 4},
	}
	for number := 1; number < len(released); number++ {
		require.EqualValues(t, number, released[number].kind)
		require.Equal(t, released[number].format, kinds[number].format, "kind %d", number)
	}
	last := released[len(released)-1].format
	for k := Kind(len(released)); k < endOfKinds; k++ {
		require.Greater(t, kinds[k].format, last, "kind %d is new: a server that knows format %d would skip it", k, last)
	}
}

// Each kind has a row, has its bytes in testdata/commands.txt, and can be applied.
func TestEveryKindIsComplete(t *testing.T) {
	for k := Kind(1); k < endOfKinds; k++ {
		row := kinds[k]
		require.True(t, row.format != 0 && row.class != 0 && row.where != 0, "kind %d has no complete row in kvservice/store/kinds.go", k)
		require.LessOrEqual(t, row.format, byte(NewestFormat), "kind %d: raise NewestFormat in kvservice/store/kinds.go", k)
		example, ok := goldenOfKind(k)
		require.True(t, ok, "kind %d has no line in goldenCommands in kvservice/store/encoding_test.go", k)
		if !k.isOperation() {
			l := newLog(t)
			l.set("other", "1")
			l.applyRaw(example.Encode())
			require.False(t, row.grows, "kind %d", k)
			continue
		}
		// Evaluate the operation on a key that holds a number, and on an absent key.
		grew := false
		for _, old := range []item{{"99", 7}, {}} {
			example.IfVersion, example.CompareValue = nil, old.value
			result, to := newLog(t).a.evaluate(&example, old, old.version > 0)
			require.Equal(t, api.StatusOK, result.Status, "kind %d", k)
			require.True(t, k.isWrite() || to == change{}, "kind %d is a read and changes its key", k)
			grew = grew || to.set
		}
		require.Equal(t, grew, row.grows, "kind %d", k)
	}
}

func TestInconsistentCommandNamesTheField(t *testing.T) {
	for field, c := range map[string]Command{
		"Amount":       {Kind: KindPut, Amount: 1},
		"ExpectAbsent": {Kind: KindPut, ExpectAbsent: true},
		"ClientID":     {Kind: KindPut, RequestID: 1},
		"Kind":         {Kind: KindCheck},
	} {
		require.ErrorContains(t, c.checkEntry(), field)
	}
}

func goldenOfKind(k Kind) (Command, bool) {
	for _, g := range goldenCommands {
		for _, c := range append([]Command{g.c}, g.c.Operations...) {
			if c.Kind == k {
				return c, true
			}
		}
	}
	return Command{}, false
}

// A server that knows only format 1 skips a kind that it does not know. So this code must also skip the
// newer kinds, if the command says that it has format 1.
func TestNewKindsDoNotExistInVersionOne(t *testing.T) {
	l := newLog(t)
	for _, g := range goldenCommands {
		b := g.c.Encode()
		if b[0] == firstFormat || g.c.Kind == KindPut {
			continue
		}
		b[0] = firstFormat
		require.Equal(t, api.StatusBadRequest, l.applyRaw(b).Result.Status, g.name)
		require.Equal(t, firstFormat, l.a.Format())
		require.Zero(t, l.a.Keys())
	}
}

// Until a store applies a command of a later format, it writes format 1, which the release of commit
// d8cf94f can read.
func TestFormatOfAStore(t *testing.T) {
	l := newLog(t)
	l.set("x", "1")
	require.EqualValues(t, firstFormat, snapshotOf(t, l.a)[0])
	require.Equal(t, firstFormat, restored(t, l.a).Format())

	require.Equal(t, EventTick, l.applyRaw(Command{Kind: KindTick}.Encode()).Event)
	require.EqualValues(t, txnFormat, snapshotOf(t, l.a)[0])
	require.Equal(t, txnFormat, restored(t, l.a).Format())
	require.EqualValues(t, firstFormat, l.a.Encode(&Command{Kind: KindPut, Key: "x"})[0], "today's commands keep their bytes")
}

// The gateway to etcd decodes a command, gives it a timestamp, and encodes it again.
func TestDecodedCommandKeepsItsVersion(t *testing.T) {
	b := Command{Kind: KindPut, Key: "x"}.Encode()
	b[0] = NewestFormat
	c, err := Decode(b)
	require.NoError(t, err)
	require.Equal(t, b, c.Encode())
}

func TestGrows(t *testing.T) {
	renew := Command{Kind: KindRenew}
	require.False(t, (&Command{Kind: KindTxn, Operations: []Command{renew, {Kind: KindDelete}, {Kind: KindCheck}}}).Grows())
	require.True(t, (&Command{Kind: KindTxn, Operations: []Command{renew, {Kind: KindAdd}}}).Grows())
}

func TestRaiseLimits(t *testing.T) {
	l := newLogWith(t, short)
	raise := func(places, retention uint64) Result {
		return l.apply(Command{Kind: KindRaiseLimits, Settings: Settings{Places: places, RetentionMillis: retention}})
	}
	write := func(key byte) Result { return l.apply(appending(NewKeyID(string(key)), 1, "x", "")) }
	for key := range byte(short.Places) {
		write(key)
	}
	require.Equal(t, api.StatusBusy, write('n').Status)
	requireRefused(t, raise(short.Places-1, short.RetentionMillis+1), api.StatusBadRequest, api.OutcomeNotApplied)
	requireRefused(t, raise(short.Places+1, short.RetentionMillis-1), api.StatusBadRequest, api.OutcomeNotApplied)
	require.Equal(t, short, l.a.settings)

	require.Equal(t, api.StatusOK, raise(short.Places+1, 0).Status)
	require.Equal(t, api.StatusOK, write('n').Status)
	require.Equal(t, api.StatusOK, raise(0, 3*short.RetentionMillis).Status)
	l.a = restored(t, l.a)
	l.apply(Command{Kind: KindTick, Stamp: LogTime(2 * short.RetentionMillis)})
	require.True(t, write('n').Duplicate)
}

func TestSkipVersions(t *testing.T) {
	l := newLog(t)
	l.set("x", "1")
	st := l.a
	require.NoError(t, st.SkipVersions(1000))
	require.Error(t, st.SkipVersions(1<<62))
	st = restored(t, st)
	require.EqualValues(t, 1, st.Get("x").Version)
	require.EqualValues(t, 1002, applyNext(t, st, Command{Kind: KindPut, Key: "y"}.Encode()).Result.Version)

	empty := New()
	require.NoError(t, empty.SkipVersions(1000))
	restored(t, empty)
}

func TestCountSnapshot(t *testing.T) {
	for _, st := range []*Store{New(), goldenStore(t), goldenStoreOfFormat4(t)} {
		whole := snapshotOf(t, st)
		keys, clients, err := CountSnapshot(bytes.NewReader(whole))
		require.NoError(t, err)
		require.Equal(t, []int{st.Keys(), st.Clients()}, []int{keys, clients})
		for n := range whole {
			_, _, err := CountSnapshot(bytes.NewReader(whole[:n]))
			require.ErrorContains(t, err, "cut off")
		}
		_, _, err = CountSnapshot(bytes.NewReader(append(whole, 0)))
		require.ErrorContains(t, err, "more bytes follow")
	}
}

func TestCountSnapshotKeepsNoLongString(t *testing.T) {
	const length = 1 << 20
	text := append(binary.AppendUvarint(nil, length), make([]byte, length)...)
	in := &snapshotReader{r: bufio.NewReader(bytes.NewReader(append(text, 7))), counts: true}
	require.Len(t, in.bytes(), snapshotPiece)
	require.EqualValues(t, 7, in.number())

	// The store is empty but for one session, whose ID claims the rest of the file.
	empty := snapshotOf(t, New())
	damaged := binary.AppendUvarint(append(empty[:len(empty)-1], 1), 1<<40)
	file := bytes.NewReader(append(damaged, make([]byte, 16*length)...))
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, _, err := CountSnapshot(file)
	runtime.ReadMemStats(&after)
	require.ErrorContains(t, err, "cut off")
	require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(8*length))
}

// goldenStoreOfFormat4 has deadlines and a refused transaction.
func goldenStoreOfFormat4(t *testing.T) *Store {
	l := newLog(t)
	l.apply(expiring("lock", 300).at(5))
	l.apply(expiring("cache", 1000))
	l.apply(identified(transaction(adding("n", 1), checking("lock", 9)), 1))
	return l.a
}

func TestGoldenSnapshotOfFormat4(t *testing.T) {
	st := goldenStoreOfFormat4(t)
	want := golden(t, "snapshot-4.bin", snapshotOf(t, st))
	require.Equal(t, want, snapshotOf(t, st))
	read, err := ReadSnapshot(bytes.NewReader(want))
	require.NoError(t, err)
	require.Equal(t, st.Hash(), read.Hash())

	st.deadlines.set("absent", 1)
	_, err = ReadSnapshot(bytes.NewReader(snapshotOf(t, st)))
	require.ErrorContains(t, err, "has no key")
}
