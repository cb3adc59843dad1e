package store

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"reflect"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/iotest"
	"weak"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"raftkv/api"
	"raftkv/once"
	"raftkv/raft"
)

// snapshotOf returns the bytes of m's snapshot.
func snapshotOf(t require.TestingT, m *Store) []byte {
	var b bytes.Buffer
	require.NoError(t, m.WriteSnapshot(&b))
	return b.Bytes()
}

// restored returns what a server makes of m's snapshot, and demands that it
// equals m as far as can be seen from outside.
func restored(t require.TestingT, m *Store) *Store {
	b := snapshotOf(t, m)
	r, err := ReadSnapshot(bytes.NewReader(b))
	require.NoError(t, err)
	require.Equal(t, m.Hash(), r.Hash())
	require.Equal(t, m.AppliedIndex(), r.AppliedIndex())
	require.Equal(t, m.Now(), r.Now())
	require.Equal(t, m.settings, r.settings)
	require.Equal(t, m.Clients(), r.Clients())
	require.Equal(t, b, snapshotOf(t, r))
	return r
}

// A server that began with a snapshot gives the same answers as one that has
// applied every entry, whatever clients send and wherever the snapshot was taken.
func TestRestoredMachineGoesOn(t *testing.T) {
	seen := map[api.Status]int{}
	rapid.Check(t, func(t *rapid.T) {
		settings := drawSettings(t)
		l := newLogWith(t, settings)
		l.opened('A')
		w := &twin{settings: settings}
		sent := []Command{appending("laptop", 1, "x", "a")}
		for range 50 {
			c := drawCommand(t, l, w)
			if rapid.Bool().Draw(t, "copy") {
				c = rapid.SampledFrom(sent[max(0, len(sent)-20):]).Draw(t, "copied")
			}
			sent = append(sent, c)
			w.apply(c) // drawCommand asks it what the clients have acknowledged
			if rapid.IntRange(0, 4).Draw(t, "restore") == 0 {
				l.b = restored(t, l.b)
				requireInvariants(t, l.b)
			}
			for _, r := range results(l.applyRaw(c.Encode())) { // on both, with equal results and hashes
				seen[r.Status]++
			}
		}
	})
	for _, status := range []api.Status{
		api.StatusOK, api.StatusSessionExpired, api.StatusStaleRequest, api.StatusDuplicateRequest,
		api.StatusRequestMismatch, api.StatusWindowExceeded, api.StatusTooLarge,
	} {
		require.NotZero(t, seen[status], status)
	}
}

// The answer to a write was lost, and before the client asks again every server
// has thrown away the log that held the write. Failures are answered as
// the first time, too.
func TestRetryAfterRestore(t *testing.T) {
	l := newLogWith(t, longLived(Settings{Window: 10, SessionBytes: 10, ValueBytes: 20}))
	c := l.opened('C')
	l.set("x", "foo")
	l.set("long", strings.Repeat("v", 15))
	writes := []Command{
		appending(c, 2, "x", "bar").inFlight(1),
		Command{Kind: KindCAS, ClientID: c, RequestID: 3, Key: "x", CompareValue: "no", Value: "y"}.inFlight(1),
		Command{Kind: KindCAS, ClientID: c, RequestID: 4, Key: "swap", CompareValue: "", Value: "z"}.inFlight(1),
		appending(c, 5, "long", "more than there is room").inFlight(1),
		Command{Kind: KindDelete, ClientID: c, RequestID: 6, Key: "long"}.inFlight(1), // 15 bytes: not kept
		appending("laptop", 1, "y", "1"),
	}
	l.set("swap", "")
	var first []Result
	for _, w := range writes {
		first = append(first, l.apply(w))
	}
	l.a, l.b = restored(t, l.a), restored(t, l.b)
	before := l.a.Hash()
	for i, w := range writes {
		again := l.apply(w)
		if w.Kind == KindDelete {
			require.Equal(t, api.StatusDuplicateRequest, again.Status)
			require.Equal(t, api.OutcomeApplied, again.Outcome)
			continue
		}
		require.Equal(t, repeated(first[i]), again, "%+v", w)
	}
	require.Equal(t, "foobar", l.get("x"))
	requireRefused(t, l.apply(appending(c, 1, "x", "late").inFlight(0)), api.StatusStaleRequest, api.OutcomeUnknown)
	requireRefused(t, l.apply(appending(c, 2, "x", "other").inFlight(1)), api.StatusRequestMismatch, api.OutcomeNotApplied)
	requireRefused(t, l.apply(appending(c, 12, "x", "far").inFlight(1)), api.StatusWindowExceeded, api.OutcomeUnknown)
	require.Equal(t, before, l.a.Hash())
	require.Equal(t, api.StatusOK, l.apply(appending(c, 7, "x", "!").inFlight(1)).Status)
	require.Equal(t, "foobar!", l.get("x"))
}

// A snapshot taken before anything was applied, or before the settings.
func TestSnapshotOfTheBeginning(t *testing.T) {
	m := restored(t, New())
	_, err := m.Apply(raft.CommitEntry{Index: 1, Kind: raft.EntryEmpty})
	require.NoError(t, err)
	m = restored(t, m)
	early := Command{Kind: KindGet, Stamp: 7, Key: "x", Nonce: Nonce{1}}
	_, err = m.Apply(raft.CommitEntry{Index: 2, Command: early.Encode()})
	require.NoError(t, err)
	m = restored(t, m)
	require.EqualValues(t, 7, m.Now())
	settings := Command{Kind: KindSettings, Settings: DefaultSettings(), Nonce: Nonce{2}}
	_, err = m.Apply(raft.CommitEntry{Index: 3, Command: settings.Encode()})
	require.NoError(t, err)
	restored(t, m)
	require.Panics(t, func() { restored(t, m).Apply(raft.CommitEntry{Index: 5, Kind: raft.EntryEmpty}) })
}

// The state does not say in which order it came about: sessions opened the other
// way round, and a tree that was filled by a snapshot instead of by writes.
func TestSnapshotDoesNotDependOnTheOrder(t *testing.T) {
	build := func(clients []int, keys func(i int) int) *Store {
		m := New()
		apply := func(c Command) {
			_, err := m.Apply(raft.CommitEntry{Index: m.AppliedIndex() + 1, Command: c.Encode()})
			require.NoError(t, err)
		}
		apply(Command{Kind: KindSettings, Settings: DefaultSettings()})
		for _, i := range clients {
			apply(Command{Kind: KindDelete, ClientID: api.ClientID(fmt.Sprint("client ", i)), RequestID: 1, Key: "absent"})
		}
		for i := range 1000 {
			key := fmt.Sprint("key ", keys(i))
			m.data.items.Set(key, item{value: key, version: uint64(keys(i) + 1)})
		}
		m.data.writes = 1000
		return m
	}
	var up, down []int
	for i := range 200 {
		up, down = append(up, i), append(down, 199-i)
	}
	a := build(up, func(i int) int { return i })
	b := build(down, func(i int) int { return 1000 - 1 - i*7%1000 })
	require.Equal(t, a.Hash(), b.Hash())
	require.True(t, bytes.Equal(snapshotOf(t, a), snapshotOf(t, b)))
	restored(t, b)
}

// goldenStore has something of everything that a snapshot can hold.
func goldenStore(t require.TestingT) *Store {
	l := newLogWith(t, Settings{Window: 8, SessionBytes: 8, ValueBytes: 300, RetentionMillis: 5000, Places: 5, ResultBytes: 20})
	l.set("", "empty key")
	l.set("ключ", "\x00")
	l.set("x", "foo")
	c := l.opened('C')
	stamped := func(stamp LogTime, c Command) {
		c.Stamp = stamp
		l.apply(c)
	}
	stamped(1000, appending(c, 3, "x", "bar").inFlight(2))
	stamped(1001, Command{Kind: KindCAS, ClientID: c, RequestID: 5, AckedThrough: 2, Key: "x", CompareValue: "foobar", Value: "y"})
	stamped(1002, appending(c, 6, "z", strings.Repeat("v", 301)).inFlight(2))
	stamped(1500, Command{Kind: KindPut, ClientID: "laptop", RequestID: 1, Key: "z"})
	l.opened('D')
	stamped(2000, Command{Kind: KindGet, Key: "x", Nonce: l.nonce()})
	require.Equal(t, api.StatusOK, l.apply(Command{Kind: KindDelete, Stamp: 2000, ClientID: NewKeyID("order 17"), RequestID: 1, Key: "y"}).Status)
	return l.a
}

// Snapshots lie on disks: a change of these bytes needs a new version, and code that
// still reads this one.
func TestGoldenSnapshot(t *testing.T) {
	m := goldenStore(t)
	want := golden(t, "snapshot-1.bin", snapshotOf(t, m))
	require.Equal(t, hex.Dump(want), hex.Dump(snapshotOf(t, m)))
	r, err := ReadSnapshot(bytes.NewReader(want))
	require.NoError(t, err)
	require.Equal(t, m.Hash(), r.Hash())
}

// snapshot-1.hex explains each byte of snapshot-1.bin.
func TestExplainedSnapshot(t *testing.T) {
	text, err := os.ReadFile("testdata/snapshot-1.hex")
	require.NoError(t, err)
	var b []byte
	for _, line := range regexp.MustCompile(`(?m)^([0-9a-f]{2}(?: [0-9a-f]{2})*)(?:  .*)?$`).FindAllStringSubmatch(string(text), -1) {
		part, err := hex.DecodeString(strings.ReplaceAll(line[1], " ", ""))
		require.NoError(t, err)
		b = append(b, part...)
	}
	want, err := os.ReadFile("testdata/snapshot-1.bin")
	require.NoError(t, err)
	require.Equal(t, hex.Dump(want), hex.Dump(b))
}

// Every field of the state is in the hash and in the snapshot. The numbers of
// fields are here so that a new one is not forgotten.
func TestEveryFieldIsInTheSnapshot(t *testing.T) {
	require.Equal(t, 8, reflect.TypeFor[Store]().NumField(), "the changed keys are no part of the state")
	require.Equal(t, 3, reflect.TypeFor[origin]().NumField())
	require.Equal(t, 3, reflect.TypeFor[deadlines]().NumField(), "two follow from the first")
	require.Equal(t, 3, reflect.TypeFor[DataStore]().NumField(), "the bytes follow from the items")
	require.Equal(t, 2, reflect.TypeFor[item]().NumField())
	require.Equal(t, 7, reflect.TypeFor[Settings]().NumField())
	require.Equal(t, 7, reflect.TypeFor[once.Info]().NumField(), "the kind follows from the id, and three numbers from the records")
	require.Equal(t, 9, reflect.TypeFor[Result]().NumField(), "Duplicate is never recorded")

	before := goldenStore(t)
	changed := func(name string, change func(m *Store)) {
		m := goldenStore(t)
		change(m)
		require.NotEqual(t, snapshotOf(t, before), snapshotOf(t, m), name)
		if name == "applied index" {
			require.Equal(t, before.Hash(), m.Hash(), "raft's empty entries do not change the state")
		} else {
			require.NotEqual(t, before.Hash(), m.Hash(), name)
		}
		restored(t, m)
	}
	changed("applied index", func(m *Store) { m.appliedIndex++ })
	changed("log time", func(m *Store) { m.sessions.Advance(m.Now() + 1) })
	changed("window", func(m *Store) { m.settings.Window++ })
	changed("session bytes", func(m *Store) { m.settings.SessionBytes++ })
	changed("result bytes", func(m *Store) { m.settings.ResultBytes++ })
	changed("value bytes", func(m *Store) { m.settings.ValueBytes++ })
	changed("retention", func(m *Store) { m.settings.RetentionMillis++ })
	changed("places", func(m *Store) { m.settings.Places++ })
	changed("report", func(m *Store) { m.settings.ReportDuplicates = true })
	changed("writes", func(m *Store) { m.data.writes++ })
	changed("a key", func(m *Store) { m.data.items.Set("new", item{version: 1}) })
	changed("a value", func(m *Store) { m.data.items.Set("x", item{"other", 5}) })
	changed("a version", func(m *Store) { m.data.items.Set("x", item{"y", 4}) })
	changed("a session", func(m *Store) { m.sessions.Register(string(issued('N'))) })

	session := func(name string, change func(i *once.Info)) {
		changed(name, func(m *Store) {
			old := m.sessions
			m.sessions = once.New[Result](once.Limits{})
			m.setSettings(m.settings)
			m.sessions.Advance(old.Now())
			old.Scan(func(s *once.Session[Result]) bool {
				info := s.Info()
				if info.ID == string(issued('C')) {
					change(&info)
				}
				loaded, err := m.sessions.Load(info.ID, info.Acked, info.LastUse)
				require.NoError(t, err)
				n := 0
				s.Scan(func(number uint64, fingerprint *[32]byte, r *Result) bool {
					n++
					return n > info.Requests || assert.NoError(t, m.sessions.LoadRequest(loaded, number, *fingerprint, *r))
				})
				return true
			})
		})
	}
	session("acked", func(i *once.Info) { i.Acked-- })
	session("last use", func(i *once.Info) { i.LastUse++ })
	session("a record", func(i *once.Info) { i.Requests-- })

	result := func(name string, change func(fingerprint *[32]byte, r *Result)) {
		changed(name, func(m *Store) {
			sessionOf(m, issued('C')).Scan(func(number uint64, fingerprint *[32]byte, r *Result) bool {
				if number == 5 {
					change(fingerprint, r)
				}
				return true
			})
		})
	}
	result("fingerprint", func(fingerprint *[32]byte, _ *Result) { fingerprint[31]++ })
	result("status", func(_ *[32]byte, r *Result) { r.Status = "?" })
	result("outcome", func(_ *[32]byte, r *Result) { r.Outcome = "?" })
	result("key found", func(_ *[32]byte, r *Result) { r.KeyFound = false })
	result("result's value", func(_ *[32]byte, r *Result) { r.Value = "FOOBAR" })
	result("result's version", func(_ *[32]byte, r *Result) { r.Version++ })
	result("swapped", func(_ *[32]byte, r *Result) { r.Swapped = false })
	result("error", func(_ *[32]byte, r *Result) { r.Error = "why" })

	changed("format", func(m *Store) { m.format = txnFormat })
	seen := map[[32]byte]string{}
	for name, change := range map[string]func(m *Store){
		"nothing":          func(*Store) {},
		"a deadline":       func(m *Store) { m.deadlines.set("x", 5) },
		"another deadline": func(m *Store) { m.deadlines.set("x", 6) },
		"origin":           func(m *Store) { m.origin = origin{older: true} },
		"older limits":     func(m *Store) { m.origin = origin{true, 9, 9} },
		"older sessions":   func(m *Store) { m.origin = origin{true, 8, 9} },
		"older keys":       func(m *Store) { m.origin = origin{true, 9, 8} },
		"failed": func(m *Store) {
			sessionOf(m, issued('C')).Scan(func(_ uint64, _ *[32]byte, r *Result) bool {
				if r.Status != "" {
					r.Failed = 1
				}
				return true
			})
		},
	} {
		m := goldenStore(t)
		m.format = txnFormat
		change(m)
		require.Empty(t, seen[m.Hash()], name)
		seen[m.Hash()] = name
		restored(t, m)
	}
}

// What a crash or a broken connection has left is not taken for a smaller state.
func TestSnapshotCutOff(t *testing.T) {
	whole := snapshotOf(t, goldenStore(t))
	for n := range whole {
		_, err := ReadSnapshot(bytes.NewReader(whole[:n]))
		require.ErrorIs(t, err, io.ErrUnexpectedEOF, "%d of %d bytes", n, len(whole))
	}
	_, err := ReadSnapshot(bytes.NewReader(append(slices.Clone(whole), 0)))
	require.ErrorContains(t, err, "more bytes follow")
}

// Erased flash memory reads as 0xff, which is a number that never ends.
func TestSnapshotWithAnEndlessNumber(t *testing.T) {
	_, err := ReadSnapshot(bytes.NewReader(append([]byte{snapshotVersion}, bytes.Repeat([]byte{0xff}, 64)...)))
	require.EqualError(t, err, "store: not a snapshot: a number is not in its shortest form")
}

func TestSnapshotOfANewerVersion(t *testing.T) {
	whole := snapshotOf(t, goldenStore(t))
	whole[0] = snapshotVersion + 1
	_, err := ReadSnapshot(bytes.NewReader(whole))
	require.ErrorIs(t, err, ErrNewerVersion)
	require.EqualError(t, err, fmt.Sprintf("store: a snapshot has version %d, this program reads versions up to %d: a newer version of raftkv wrote this; install that version or a later one", NewestFormat+1, NewestFormat))
	_, err = ReadSnapshot(bytes.NewReader(whole[:1]))
	require.ErrorIs(t, err, ErrNewerVersion, "nothing behind the version is looked at")
	whole[0] = 0
	_, err = ReadSnapshot(bytes.NewReader(whole))
	require.ErrorContains(t, err, "its version is 0")
}

// A snapshot that would break an invariant is refused.
func TestImpossibleSnapshots(t *testing.T) {
	for name, damage := range map[string]func(m *Store){
		"half the settings":       func(m *Store) { m.settings.Window = 0 },
		"half the lifetimes":      func(m *Store) { m.settings.Places = 0 },
		"keys without settings":   func(m *Store) { m.settings = Settings{}; m.sessions = once.New[Result](once.Limits{}) },
		"writes without settings": func(m *Store) { *m = *New(); m.data.writes = 1 },
		"a version of 0":          func(m *Store) { m.data.items.Set("x", item{"y", 0}) },
		"a version of the future": func(m *Store) { m.data.items.Set("x", item{"y", m.data.writes + 1}) },
	} {
		m := goldenStore(t)
		damage(m)
		r, err := ReadSnapshot(bytes.NewReader(snapshotOf(t, m)))
		require.ErrorContains(t, err, "not a snapshot", name)
		require.Nil(t, r)
	}

	// Bytes that no store writes.
	empty := []byte{firstFormat, 0, 0, 8, 6, 100, 50, 40, 30, 0, 9}
	for name, rest := range map[string][]byte{
		"keys the wrong way round": {2, 1, 'b', 0, 1, 1, 'a', 0, 2, 0},
		"a key twice":              {2, 1, 'a', 0, 1, 1, 'a', 0, 2, 0},
		"a client twice":           {0, 2, 1, 'c', 0, 0, 0, 1, 'c', 0, 0, 0},
		"a dropped result":         slices.Concat([]byte{0, 1, 1, 'c', 0, 0, 1, 1}, make([]byte, 32), []byte{flagDropped | flagKeyFound, 0}),
		"no status":                slices.Concat([]byte{0, 1, 1, 'c', 0, 0, 1, 1}, make([]byte, 32), []byte{0, 0, 0, 0, 0, 0}),
		"a request after the last": slices.Concat([]byte{0, 1, 1, 'c', 0, 0, 1, 9}, make([]byte, 32), []byte{flagDropped, 0}),
		"a long zero":              {0x80, 0, 0},
		"an endless number":        {0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 2, 0},
		"unknown flags":            slices.Concat([]byte{0, 1, 1, 'c', 0, 0, 1, 1}, make([]byte, 32), []byte{8, 0, 0, 0, 0, 0}),
	} {
		_, err := ReadSnapshot(bytes.NewReader(slices.Concat(empty, rest)))
		require.ErrorContains(t, err, "not a snapshot", name)
	}
	_, err := ReadSnapshot(bytes.NewReader([]byte{firstFormat, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1, 1, 'c', 0, 0, 0}))
	require.ErrorContains(t, err, "not a snapshot", "a client without settings")
	_, err = ReadSnapshot(bytes.NewReader(slices.Concat(empty, []byte{0, 0})))
	require.NoError(t, err)
}

// A length is only a claim until the bytes have come.
func TestSnapshotWithHugeLengths(t *testing.T) {
	huge := []byte{0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 1}
	for name, b := range map[string][]byte{
		"keys":     slices.Concat([]byte{firstFormat, 0, 0, 8, 6, 100, 50, 40, 30, 0, 9}, huge),
		"key":      slices.Concat([]byte{firstFormat, 0, 0, 8, 6, 100, 50, 40, 30, 0, 9, 1}, huge),
		"value":    slices.Concat([]byte{firstFormat, 0, 0, 8, 6, 100, 50, 40, 30, 0, 9, 1, 0}, huge),
		"sessions": slices.Concat([]byte{firstFormat, 0, 0, 8, 6, 100, 50, 40, 30, 0, 9, 0}, huge),
		"records":  slices.Concat([]byte{firstFormat, 0, 0, 8, 6, 100, 50, 40, 30, 0, 9, 0, 1, 1, 'c', 0, 0}, huge),
	} {
		used := allocated(func() {
			_, err := ReadSnapshot(bytes.NewReader(b))
			require.ErrorIs(t, err, io.ErrUnexpectedEOF, name)
		})
		require.Less(t, used, uint64(8*snapshotPiece), name)
	}
}

// allocated returns how many bytes f takes from the heap, freed ones included.
func allocated(f func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

func TestSnapshotIsWrittenInBoundedMemory(t *testing.T) {
	m := goldenStore(t)
	value := strings.Repeat("v", 100)
	for i := range 100_000 {
		m.data.put(fmt.Sprint("key ", i), value)
	}
	require.Less(t, allocated(func() { require.NoError(t, m.WriteSnapshot(io.Discard)) }), uint64(4*snapshotPiece))
}

// The disk is full, or the server stops: then the rest is not written either.
func TestSnapshotWriterFails(t *testing.T) {
	m := goldenStore(t)
	for i := range 10_000 {
		m.data.put(fmt.Sprint("key ", i), strings.Repeat("v", 100))
	}
	full := errors.New("the disk is full")
	w := &failingWriter{room: 100_000, err: full}
	require.Equal(t, full, m.WriteSnapshot(w))
	require.Equal(t, 1, w.failures)
	require.Equal(t, full, goldenStore(t).WriteSnapshot(&failingWriter{err: full}), "all of it fits into the buffer")
}

// failingWriter takes room bytes and then fails.
type failingWriter struct {
	room, failures int
	err            error
}

func (w *failingWriter) Write(b []byte) (int, error) {
	if w.room -= len(b); w.room < 0 {
		w.failures++
		return 0, w.err
	}
	return len(b), nil
}

func TestSnapshotReaderFails(t *testing.T) {
	m := goldenStore(t)
	whole := snapshotOf(t, m)
	lost := errors.New("the connection is lost")
	for n := range whole {
		_, err := ReadSnapshot(io.MultiReader(bytes.NewReader(whole[:n]), iotest.ErrReader(lost)))
		require.ErrorIs(t, err, lost)
	}
	_, err := ReadSnapshot(io.MultiReader(bytes.NewReader(whole), iotest.ErrReader(lost)))
	require.ErrorIs(t, err, lost, "whether more bytes would have followed is not known")

	for _, r := range []io.Reader{iotest.OneByteReader(bytes.NewReader(whole)), iotest.DataErrReader(bytes.NewReader(whole))} {
		got, err := ReadSnapshot(r)
		require.NoError(t, err)
		require.Equal(t, m.Hash(), got.Hash())
	}
}

// A copy is written by one goroutine, again and again, while the original and
// another copy go on in two more. Nothing that they share is changed. (Under the
// race detector this is about memory, too.)
func TestSnapshotOfACloneWhileApplying(t *testing.T) {
	l := newLog(t)
	c := l.opened('C')
	for i := range uint64(500) {
		l.a.Apply(raft.CommitEntry{Index: l.a.AppliedIndex() + 1, Command: appending(c, i+1, fmt.Sprint("k", i%100), "v").inFlight(0).Encode()})
		chosen := api.ClientID(fmt.Sprint("client ", i))
		l.a.Apply(raft.CommitEntry{Index: l.a.AppliedIndex() + 1, Command: appending(chosen, 1, "x", "v").Encode()})
	}
	want := snapshotOf(t, l.a)
	written, second := l.a.Clone(), l.a.Clone()

	goOn := func(m *Store) {
		apply := func(c Command) {
			_, err := m.Apply(raft.CommitEntry{Index: m.AppliedIndex() + 1, Command: c.Encode()})
			require.NoError(t, err)
		}
		for i := range uint64(500) {
			apply(appending(c, i+501, fmt.Sprint("k", i), "w").inFlight(i))
			apply(appending(api.ClientID(fmt.Sprint("client ", i)), 2, "x", "w").inFlight(i % 2))
			apply(appending(api.ClientID(fmt.Sprint("client ", i)), 1, "x", "v"))
			apply(Command{Kind: KindDelete, Key: fmt.Sprint("k", i), Nonce: Nonce{1}})
		}
	}
	var wg sync.WaitGroup
	wg.Go(func() { goOn(l.a) })
	wg.Go(func() { goOn(second) })
	for range 20 {
		require.True(t, bytes.Equal(want, snapshotOf(t, written)))
	}
	wg.Wait()
	require.True(t, bytes.Equal(want, snapshotOf(t, written)))
	require.Equal(t, l.a.Hash(), second.Hash())
	restored(t, l.a)
}

// A copy that is handed over lets go of the old blocks that it has written. The
// original replaces all of them when half is written; then the other half is in memory,
// and the node that the walk is in. Another copy of the same state keeps what it has.
func TestHandOverLetsGoOfWhatIsWritten(t *testing.T) {
	const keys = 6000 // three levels of nodes
	fill := func(m *Store, letter string) {
		for i := range keys {
			m.data.put(fmt.Sprintf("%05d", i), strings.Repeat(letter, 1200)) // a block each
		}
	}
	for _, kept := range []bool{false, true} {
		m := New()
		applyTo(m, Command{Kind: KindSettings, Settings: DefaultSettings()})
		fill(m, "a")
		var blocks []weak.Pointer[byte]
		m.data.items.blocks.ascend("", func(_ string, b block) bool {
			blocks = append(blocks, weak.Make(&b.packed[0]))
			return true
		})
		require.Len(t, blocks, keys)
		require.NotNil(t, m.data.items.blocks.root.children[0].children)
		inMemory := func() (n int) {
			runtime.GC()
			for _, b := range blocks {
				if b.Value() != nil {
					n++
				}
			}
			return n
		}

		want, hash := snapshotOf(t, m), m.Hash()
		copied, other := m.Clone(), New()
		if kept {
			other = m.Clone()
		}
		var got bytes.Buffer
		half := -1 // how many blocks are there when half is written
		require.NoError(t, copied.HandOver(writerFunc(func(b []byte) (int, error) {
			if half < 0 && got.Len() >= len(want)/2 {
				fill(m, "b")
				half = inMemory()
			}
			return got.Write(b)
		})))
		require.True(t, bytes.Equal(want, got.Bytes()))
		require.Zero(t, copied.Keys())
		require.Equal(t, keys, m.Keys())
		if kept {
			require.Equal(t, keys, half)
			require.Equal(t, hash, other.Hash())
			continue
		}
		require.InDelta(t, keys/2, half, 2*nodeWidth)
		require.Zero(t, inMemory())
	}
}

// A copy is handed over while the original, a second copy and a scan go on in other
// goroutines. None notices. An error of the writer comes out of it as of WriteSnapshot.
func TestHandOverBesideOthers(t *testing.T) {
	l := newLog(t)
	c := l.opened('C')
	for i := range 20_000 {
		l.a.data.put(fmt.Sprintf("k%05d", i), strings.Repeat("v", 90))
	}
	l.a.data.put("large", strings.Repeat("l", 5000))
	l.a.Apply(raft.CommitEntry{Index: l.a.AppliedIndex() + 1, Command: appending(c, 1, "x", "v").Encode()})
	want, hash := snapshotOf(t, l.a), l.a.Hash()
	goOn := func(m *Store) {
		for i := range 20_000 {
			m.data.put(fmt.Sprintf("k%05d", i*7%20_000), strings.Repeat("w", 90))
			if i%10 == 0 {
				m.data.delete(fmt.Sprintf("k%05d", i))
			}
		}
	}
	view, second, third := l.a.View(), l.a.Clone(), l.a.Clone()
	for range 3 {
		copied := l.a.Clone()
		var wg sync.WaitGroup
		wg.Go(func() { goOn(l.a) })
		wg.Go(func() { goOn(second) })
		wg.Go(func() {
			items, more := view.Scan("", "", 30_000, 1<<30)
			assert.Len(t, items, 20_002)
			assert.False(t, more)
		})
		var b bytes.Buffer
		require.NoError(t, copied.HandOver(&b))
		wg.Wait()
		require.True(t, bytes.Equal(want, b.Bytes()))
		require.Equal(t, hash, third.Hash())
		require.Equal(t, l.a.data.items.Len(), second.data.items.Len())
		l.a = third.Clone()
		second = third.Clone()
	}
	full := errors.New("the disk is full")
	require.ErrorIs(t, third.HandOver(&failingWriter{room: 100_000, err: full}), full)
}

// Any bytes are either exactly what WriteSnapshot writes for the state that they hold, or
// are refused. A store can go on from every state that is accepted.
func FuzzSnapshot(f *testing.F) {
	whole := snapshotOf(f, goldenStore(f))
	f.Add(whole)
	f.Add(snapshotOf(f, New()))
	f.Add(snapshotOf(f, newLog(f).a))
	f.Add(whole[:len(whole)/2])
	f.Add(append(slices.Clone(whole), 0))
	f.Add([]byte{})
	f.Add(snapshotOf(f, newLogWith(f, reporting(short)).a))
	f.Add([]byte{snapshotVersion + 1})
	f.Add([]byte{firstFormat, 0, 0, 8, 6, 100, 50, 40, 30, 0, 9, 1, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 1})
	f.Fuzz(func(t *testing.T, b []byte) {
		m, err := ReadSnapshot(bytes.NewReader(b))
		if err != nil {
			require.Nil(t, m)
			return
		}
		if again := snapshotOf(t, m); !bytes.Equal(b, again) && !isOlderVersion(b[0]) {
			t.Fatalf("%x is read as a state that is written as %x", b, again)
		}
		if m.AppliedIndex() > math.MaxUint64-10 {
			return // no room for more entries
		}
		for _, c := range []Command{
			{Kind: KindSettings, Settings: DefaultSettings()},
			{Kind: KindOpenSession, ClientID: issued('C')},
			appending(issued('C'), 3, "x", "bar").inFlight(2),
			appending(issued('C'), 7, "x", "bar"),
			{Kind: KindDelete, Key: "x"},
		} {
			applied, err := m.Apply(raft.CommitEntry{Index: m.AppliedIndex() + 1, Command: c.Encode()})
			require.NoError(t, err)
			require.NotEmpty(t, applied.Result.Status)
		}
		restored(t, m)
	})
}

// The bytes of a long history are the same in every process.
func TestSnapshotIsTheSameEverywhere(t *testing.T) {
	hash := sha256.Sum256(snapshotOf(t, longHistory(t)))
	require.Equal(t, "4bd161f97b7472a6f9538e67db2fe4515894f3683be9555ecf19f6538454b3ec", hex.EncodeToString(hash[:]))
}

// A value that is overwritten after a restore is let go.
func TestRestoredStoreLetsGoOfOldValues(t *testing.T) {
	before := heapBytes()
	overwrite := func(m *Store) {
		for i := range 5_000 {
			m.data.put(fmt.Sprintf("key %08d", i), strings.Repeat("v", 1000))
		}
	}
	m := newLog(t).a
	overwrite(m)
	m = restored(t, m)
	overwrite(m)
	// 5 MB of values, and something for the tree; not 10.
	require.Less(t, int64(heapBytes())-int64(before), int64(7_000_000))
	runtime.KeepAlive(m)
}
