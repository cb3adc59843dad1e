package store

import (
	"crypto/sha256"
	"encoding/binary"
	"math"
	"slices"
	"strings"

	"raftkv/api"
	"raftkv/once"
)

// This file reads what the release 88035eb stored. You can skip it: a store that began with a
// later release never comes here.
//
// That release wrote commands of the versions 1 to 3, and snapshots of the versions 2 and 3. Its
// version 1 is not today's: today's put has the number of its get. So a store remembers its
// origin. In a store of that release, version 1 always has the older meaning, and leaders write
// only txnFormat or later ones.

// origin says with which release a store began. Its first settings tell, which were never of
// version 1 in 88035eb, or its snapshot.
type origin struct {
	older bool // with 88035eb

	// The older release had other limits for sessions. They hold until the store applies its
	// first command of today's encoding, because an entry must do again what it did when its
	// client got the answer. Afterwards they are 0.
	maxSessions uint64 // of chosen and issued ids together
	maxKeys     uint64 // of the requests with an Idempotency-Key
}

func (o origin) hasOlderLimits() bool { return o.maxSessions > 0 }

func isOlderVersion(version byte) bool { return version == 2 || version == 3 }

// olderKinds has the kinds by their older numbers.
var olderKinds = []Kind{
	1: KindSettings, 2: KindOpenSession, 3: KindPut, 4: KindAppend, 5: KindCAS, 6: KindDelete, 7: KindGet,
	8: KindCloseSession, 9: KindBatch, 10: KindMark,
}

// decode is Decode for an entry of this store's log.
func (st *Store) decode(b []byte) (Command, error) {
	if len(b) > 0 && isOlderVersion(b[0]) && !st.settings.complete() {
		st.origin.older = true
	}
	if st.origin.older && len(b) > 0 && (b[0] == 1 || isOlderVersion(b[0])) {
		return st.decodeOlder(b)
	}
	c, err := decodeInto(b, &st.scratch.operations)
	if err == nil && st.origin.hasOlderLimits() {
		st.endOlderLimits()
	}
	return c, err
}

func (st *Store) decodeOlder(b []byte) (Command, error) {
	r := olderReader{reader: reader{all: string(b), at: 1}, version: b[0]}
	var c Command
	r.head(&c)
	r.operation(&c, alone)
	if r.bad || r.left() > 0 || c.check() != nil {
		return Command{}, errMalformed
	}
	if c.Kind == KindSettings && !st.settings.complete() {
		st.origin = r.origin
	}
	return c, nil
}

type olderReader struct {
	reader
	version byte
	origin  origin // of settings
}

func (r *olderReader) operation(c *Command, place where) {
	if number := int(r.byte()); number < len(olderKinds) {
		c.Kind = olderKinds[number]
	}
	switch {
	case c.Kind.row().where&place == 0:
		r.bad = true
	case c.Kind == KindSettings:
		c.Settings, r.origin = olderSettings(r.number, r.version)
	case c.Kind == KindBatch:
		c.Operations = make([]Command, min(r.number(), MaxBatchOperations+1))
		for i := range c.Operations {
			r.request(&c.Operations[i])
			r.operation(&c.Operations[i], inBatch)
		}
	case c.Kind.isOperation():
		for _, text := range c.olderTexts() {
			*text = r.text()
		}
		if c.Kind.isWrite() && r.version > 1 {
			r.condition(c)
		}
	}
}

// olderTexts returns the texts that the older encoding has of an operation.
func (c *Command) olderTexts() []*string {
	switch c.Kind {
	case KindCAS:
		return []*string{&c.Key, &c.CompareValue, &c.Value}
	case KindPut, KindAppend:
		return []*string{&c.Key, &c.Value}
	default:
		return []*string{&c.Key}
	}
}

// olderSettings reads the settings of a command or a snapshot of the older release. They are
// zero if a number is missing, as in a snapshot from before the first command.
func olderSettings(next func() uint64, version byte) (Settings, origin) {
	s := Settings{Window: next(), SessionBytes: next(), ValueBytes: next(), RetentionMillis: next()}
	o := origin{older: true, maxSessions: next(), maxKeys: next()}
	s.Places, s.ResultBytes = max(o.maxSessions, o.maxKeys), DefaultSettings().ResultBytes
	s.ReportDuplicates = version > 2 && next() == 1
	if !s.complete() || o.maxSessions == 0 || o.maxKeys == 0 {
		return Settings{}, origin{older: true}
	}
	return s, o
}

// limits returns the limits of the session table. Under the older limits the table refuses and
// drops nothing for want of room, and olderRoom decides.
func (o origin) limits(l once.Limits) once.Limits {
	if o.hasOlderLimits() {
		l.Places, l.ResultBytes = math.MaxUint64, math.MaxUint64
	}
	return l
}

// endOlderLimits brings in today's limits. If the table holds more than they allow, they grow, so
// that no request is forgotten.
func (st *Store) endOlderLimits() {
	s := st.settings
	for k := range once.Kinds {
		s.Places = max(s.Places, uint64(st.sessions.Usage(k).Places))
	}
	s.ResultBytes = max(s.ResultBytes, st.sessions.ResultBytes())
	st.origin = origin{older: true}
	st.setSettings(s)
}

// olderRoom makes room, by the older limits, for the session that c would open. It returns
// false if there is none.
func (st *Store) olderRoom(c *Command) bool {
	if !st.origin.hasOlderLimits() {
		return true
	}
	t := &st.sessions
	opens := c.Kind == KindOpenSession || c.RequestID == 1 && !IsIssued(c.ClientID)
	if !opens || t.Has(string(c.ClientID)) {
		return true
	}
	if c.hasKey() {
		needed := max(1, len(c.Operations))
		for uint64(t.Usage(once.Key).Places+needed) > st.origin.maxKeys {
			if !t.Forget(once.Key, false) {
				return false
			}
		}
		return true
	}
	return uint64(st.Clients()) < st.origin.maxSessions ||
		t.Forget(once.Chosen, false) || t.Forget(once.Issued, false) || t.Forget(once.Issued, true)
}

func noOlderRoom() (Result, Event) {
	return refuse(api.StatusBusy, api.OutcomeUnknown, "there was no room for another session; nothing was done"), EventRefused
}

// olderWords turns the refusals that the older release has recorded into today's. One server
// has them from its snapshot, and another one applies the entries again. Both must come to the
// same state.
var olderWords = strings.NewReplacer(
	"(0: it is absent)", "(0: absent)",
	"bytes; at most ", "bytes; the limit is ", " are allowed", "",
	"carried out now, send", "carried out; send")

// beginOlder judges a request again whose fingerprint is not the recorded one: the older release
// may have recorded it. Its fingerprint is a hash of other bytes, so it cannot be converted.
func (st *Store) beginOlder(c *Command) (*once.Session[Result], once.Verdict) {
	if !st.origin.older || c.Format() != firstFormat {
		return nil, once.Mismatch
	}
	return st.sessions.Begin(&once.Request{ID: string(c.ClientID), Number: c.RequestID, Fingerprint: c.olderFingerprint()})
}

func (c *Command) olderFingerprint() Fingerprint {
	return sha256.Sum256(c.appendOlder(nil, c.ExpectAbsent || c.IfVersion != nil))
}

func (c *Command) appendOlder(b []byte, withCondition bool) []byte {
	b = append(b, byte(slices.Index(olderKinds, c.Kind)))
	if c.Kind == KindBatch {
		b = binary.AppendUvarint(b, uint64(len(c.Operations)))
		for i := range c.Operations {
			o := &c.Operations[i]
			b = o.appendOlder(o.appendRequest(b), o.Kind.isWrite())
		}
		return b
	}
	for _, text := range c.olderTexts() {
		b = appendText(b, *text)
	}
	if withCondition {
		b = c.appendCondition(b)
	}
	return b
}

// recordedFingerprint returns what a session records of c, whose fingerprint is today. While the
// store applies older entries, it records what the older release did, because other servers
// have that in their snapshots.
func (st *Store) recordedFingerprint(c *Command, today Fingerprint) Fingerprint {
	if st.origin.hasOlderLimits() {
		return c.olderFingerprint()
	}
	return today
}
