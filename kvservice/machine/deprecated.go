// Package machine offers package store under the names that it had in release 0.1 (commit 88035eb).
//
// Deprecated: use raftkv/kvservice/store.
package machine

import (
	"io"
	"slices"

	"raftkv/api"
	"raftkv/kvservice/store"
	"raftkv/once"
)

// The types that have only moved.
type (
	Applied     = store.Applied
	DataStore   = store.DataStore
	Event       = store.Event
	Fingerprint = store.Fingerprint
	Identity    = store.Identity
	Item        = store.Item
	LogClock    = once.Clock
	LogTime     = store.LogTime
	Nonce       = store.Nonce
	Result      = store.Result
	View        = store.View
)

// The constants that have only moved.
const (
	EventNone      = store.EventNone
	EventCommitted = store.EventCommitted
	EventDuplicate = store.EventDuplicate
	EventRefused   = store.EventRefused
	EventMark      = store.EventMark

	MaxBatchOperations = store.MaxBatchOperations
)

// ErrNewerVersion is [store.ErrNewerVersion].
var ErrNewerVersion = store.ErrNewerVersion

// IsIssued is [store.IsIssued].
func IsIssued(id api.ClientID) bool { return store.IsIssued(id) }

// IsKey is [store.IsKey].
func IsKey(id api.ClientID) bool { return store.IsKey(id) }

// NewIssuedID is [store.NewIssuedID].
func NewIssuedID(text string) api.ClientID { return store.NewIssuedID(text) }

// NewKeyID is [store.NewKeyID].
func NewKeyID(key string) api.ClientID { return store.NewKeyID(key) }

// Machine is a [store.Store].
type Machine struct{ *store.Store }

// New is [store.New].
func New() *Machine { return &Machine{store.New()} }

// ReadSnapshot is [store.ReadSnapshot].
func ReadSnapshot(r io.Reader) (*Machine, error) {
	st, err := store.ReadSnapshot(r)
	if err != nil {
		return nil, err
	}
	return &Machine{st}, nil
}

// Clone is [store.Store.Clone].
func (m *Machine) Clone() *Machine { return &Machine{m.Store.Clone()} }

// Sessions is [store.Store.Clients].
func (m *Machine) Sessions() int { return m.Clients() }

// IdempotencyKeys returns how many Idempotency-Keys the store remembers.
func (m *Machine) IdempotencyKeys() int { return m.Store.Sessions().Usage(once.Key).Sessions }

// Settings is [store.Store.Settings].
func (m *Machine) Settings() (s Settings, written bool) {
	today, written := m.Store.Settings()
	return settingsOf(today), written
}

// Settings is the older form of [store.Settings]. The larger of MaxSessions and MaxKeys becomes Places.
type Settings struct {
	Window           uint64
	SessionBytes     uint64
	ValueBytes       uint64
	RetentionMillis  uint64
	MaxSessions      uint64
	MaxKeys          uint64
	ReportDuplicates bool
}

// DefaultSettings is [store.DefaultSettings].
func DefaultSettings() Settings { return settingsOf(store.DefaultSettings()) }

// WithDefaults fills in missing limits. If Window, SessionBytes or ValueBytes is 0, all limits get
// their defaults. Otherwise, if RetentionMillis, MaxSessions or MaxKeys is 0, these three get their
// defaults.
func (s Settings) WithDefaults() Settings {
	d := DefaultSettings()
	d.ReportDuplicates = s.ReportDuplicates
	switch {
	case s.Window == 0 || s.SessionBytes == 0 || s.ValueBytes == 0:
		return d
	case s.RetentionMillis == 0 || s.MaxSessions == 0 || s.MaxKeys == 0:
		s.RetentionMillis, s.MaxSessions, s.MaxKeys = d.RetentionMillis, d.MaxSessions, d.MaxKeys
	}
	return s
}

func settingsOf(s store.Settings) Settings {
	return Settings{s.Window, s.SessionBytes, s.ValueBytes, s.RetentionMillis, s.Places, s.Places, s.ReportDuplicates}
}

func (s Settings) today() store.Settings {
	if s.Window == 0 {
		return store.Settings{}
	}
	s = s.WithDefaults()
	return store.Settings{
		Window: s.Window, SessionBytes: s.SessionBytes, ResultBytes: store.DefaultSettings().ResultBytes, ValueBytes: s.ValueBytes,
		RetentionMillis: s.RetentionMillis, Places: max(s.MaxSessions, s.MaxKeys), ReportDuplicates: s.ReportDuplicates,
	}
}

// Kind is [store.Kind] with the numbering of release 0.1.
type Kind uint8

// The kinds of commands.
const (
	KindSettings Kind = iota + 1
	KindOpenSession
	KindPut
	KindAppend
	KindCAS
	KindDelete
	KindGet
	KindCloseSession
	KindBatch
	KindMark
)

var kinds = []store.Kind{
	KindSettings: store.KindSettings, KindOpenSession: store.KindOpenSession, KindPut: store.KindPut,
	KindAppend: store.KindAppend, KindCAS: store.KindCAS, KindDelete: store.KindDelete, KindGet: store.KindGet,
	KindCloseSession: store.KindCloseSession, KindBatch: store.KindBatch, KindMark: store.KindMark,
}

// Command is a [store.Command] of one of these kinds.
type Command struct {
	Kind         Kind
	Stamp        LogTime
	ClientID     api.ClientID
	RequestID    uint64
	AckedThrough uint64
	Nonce        Nonce
	Key          string
	Value        string
	CompareValue string
	ExpectAbsent bool
	IfVersion    *uint64
	Settings     Settings
	Operations   []Command
}

// Decode reads what [Command.Encode] returns, and what it returned in release 0.1. For a kind that this
// package does not have, the error is [ErrNewerVersion].
func Decode(b []byte) (Command, error) {
	c, err := store.DecodeOlder(b)
	if err == nil && !slices.Contains(kinds, c.Kind) {
		return Command{Stamp: c.Stamp}, ErrNewerVersion
	}
	return commandOf(c), err
}

// Encode encodes c in version 4 of the command format. Unlike version 1, that version has the same
// meaning in every store, whichever release created the store.
func (c Command) Encode() []byte {
	b := c.today().Encode()
	b[0] = 4
	return b
}

// Identity is [store.Command.Identity].
func (c Command) Identity() Identity { return c.today().Identity() }

// Response is [store.Command.Response].
func (c Command) Response(r Result) api.Response { return c.today().Response(r) }

func (c Command) today() store.Command {
	t := store.Command{
		Stamp: c.Stamp, ClientID: c.ClientID, RequestID: c.RequestID, AckedThrough: c.AckedThrough, Nonce: c.Nonce,
		Key: c.Key, Value: c.Value, CompareValue: c.CompareValue, ExpectAbsent: c.ExpectAbsent, IfVersion: c.IfVersion,
		Settings: c.Settings.today(),
	}
	if int(c.Kind) < len(kinds) {
		t.Kind = kinds[c.Kind]
	}
	for _, o := range c.Operations {
		t.Operations = append(t.Operations, o.today())
	}
	return t
}

func commandOf(t store.Command) Command {
	c := Command{
		Kind:  Kind(max(0, slices.Index(kinds, t.Kind))),
		Stamp: t.Stamp, ClientID: t.ClientID, RequestID: t.RequestID, AckedThrough: t.AckedThrough, Nonce: t.Nonce,
		Key: t.Key, Value: t.Value, CompareValue: t.CompareValue, ExpectAbsent: t.ExpectAbsent, IfVersion: t.IfVersion,
		Settings: settingsOf(t.Settings),
	}
	for _, o := range t.Operations {
		c.Operations = append(c.Operations, commandOf(o))
	}
	return c
}
