package store

import (
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/once"
	"raftkv/raft"
)

// A log feeds two replicas entry by entry and demands after each that they gave
// the same result and are in the same state. One of them is replaced by a copy
// of itself all the time.
type log struct {
	t        require.TestingT
	a, b     *Store
	lastName byte // makes nonces
}

// newLog begins with the default settings.
func newLog(t require.TestingT) *log { return newLogWith(t, DefaultSettings()) }

// longLived is s with the default limits of sessions and keys.
func longLived(s Settings) Settings {
	d := DefaultSettings()
	s.RetentionMillis, s.Places = d.RetentionMillis, d.Places
	if s.ResultBytes == 0 {
		s.ResultBytes = d.ResultBytes
	}
	return s
}

// What the tests must know of package sessions.
const (
	expiriesPerEntry = 32
	placeMillis      = 1000
)

func keysOf(m *Store) int { return m.sessions.Usage(once.Key).Sessions }

// sessionOf returns a client's session, or nil.
func sessionOf(m *Store, id api.ClientID) (found *once.Session[Result]) {
	m.sessions.Scan(func(s *once.Session[Result]) bool {
		if s.Info().ID == string(id) {
			found = s
		}
		return found == nil
	})
	return found
}

func newLogWith(t require.TestingT, s Settings) *log {
	l := &log{t: t, a: New(), b: New()}
	require.Equal(t, api.StatusOK, l.apply(Command{Kind: KindSettings, Settings: s}).Status)
	return l
}

// reporting is s for a cluster that only reports duplicates.
func reporting(s Settings) Settings {
	s.ReportDuplicates = true
	return s
}

func (l *log) apply(c Command) Result { return l.applyRaw(c.Encode()).Result }

func (l *log) applyRaw(command []byte) Applied {
	e := raft.CommitEntry{Index: l.a.AppliedIndex() + 1, Term: 1, Command: command}
	onA, err := l.a.Apply(e)
	require.NoError(l.t, err)
	l.b = l.b.Clone()
	onB, err := l.b.Apply(e)
	require.NoError(l.t, err)
	require.Equal(l.t, onA, onB)
	require.Equal(l.t, l.a.Hash(), l.b.Hash())
	return onA
}

// nonce returns a nonce that no other command of this log has.
func (l *log) nonce() Nonce {
	l.lastName++
	return Nonce{l.lastName}
}

// get reads a key as a client would.
func (l *log) get(key string) string {
	return l.apply(Command{Kind: KindGet, Key: key, Nonce: l.nonce()}).Value
}

// set writes a key as some client without a session.
func (l *log) set(key, value string) {
	require.Equal(l.t, api.StatusOK, l.apply(Command{Kind: KindPut, Key: key, Value: value, Nonce: l.nonce()}).Status)
}

// opened returns an issued id that is registered.
func (l *log) opened(letter byte) api.ClientID {
	id := issued(letter)
	require.Equal(l.t, api.StatusOK, l.apply(Command{Kind: KindOpenSession, ClientID: id, Nonce: l.nonce()}).Status)
	return id
}

func issued(letter byte) api.ClientID {
	return NewIssuedID(strings.Repeat(string(letter), 26))
}

// appending is request number r of a client with one call at a time.
func appending(id api.ClientID, r uint64, key, value string) Command {
	return Command{Kind: KindAppend, ClientID: id, RequestID: r, AckedThrough: r - 1, Key: key, Value: value}
}

// inFlight says that the client has acknowledged no more than acked.
func (c Command) inFlight(acked uint64) Command {
	c.AckedThrough = acked
	return c
}

// repeated is the result that a repetition must have.
func repeated(first Result) Result {
	first.Duplicate = true
	return first
}

var update = flag.Bool("update", false, "write the files in testdata")

// golden returns a file of testdata. With -update it writes content there first.
func golden(t *testing.T, name string, content []byte) []byte {
	file := filepath.Join("testdata", name)
	if *update {
		require.NoError(t, os.WriteFile(file, content, 0o644))
	}
	want, err := os.ReadFile(file)
	require.NoError(t, err)
	return want
}

func requireRefused(t *testing.T, r Result, status api.Status, outcome api.Outcome) {
	t.Helper()
	require.Equal(t, status, r.Status)
	require.Equal(t, outcome, r.Outcome)
	require.NotEmpty(t, r.Error)
	require.Equal(t, Result{Status: status, Outcome: outcome, Error: r.Error}, r, "a refusal has no result, and nobody else's")
}

// put and delete change a key without a command.
func (s *DataStore) put(key, value string) {
	s.putAt(new(s.items.find(key)), item{value, s.writes + 1})
}

func (s *DataStore) delete(key string) {
	if p := s.items.find(key); p.found {
		s.deleteAt(&p, s.writes+1)
	}
}
