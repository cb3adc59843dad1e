package once

import "strings"

// Kind is where the id of a client comes from. It decides how the session can end. Each
// kind has its own Limits.Places.
type Kind uint8

const (
	// Chosen: the client chose the id, and its first request opens the session. If the
	// table forgot the session too early, a late copy of that request would be executed
	// again. So the session ends only with the retention, or by Close. Until then, new
	// clients are refused if all places are taken.
	Chosen Kind = iota

	// Issued: a server made the id, and never makes it again. If the table forgets the
	// session, it refuses all later requests of this id. So the least recently used
	// session makes room for a new one.
	Issued

	// Key: the id is an idempotency key, so the session has one request, or one batch. It
	// ends like a chosen one.
	Key

	Kinds // how many kinds there are
)

func (k Kind) String() string { return [...]string{"chosen", "issued", "key"}[k] }

// An issued id is "s-" and what crypto/rand.Text returns, 26 characters of base32.
const (
	issuedPrefix   = "s-"
	issuedText     = 26
	issuedAlphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567"
)

// keyPrefix begins the ids of idempotency keys. It is not valid UTF-8. So if a program
// refuses ids that are not UTF-8, no client can choose such an id.
const keyPrefix = "\xff"

// NewIssuedID returns the id of a new client, for [Table.Register]. text must be a new
// result of crypto/rand.Text: if two clients had the same id, their requests would mix.
// Make it before the entry goes into the log, not when the entry is applied.
func NewIssuedID(text string) string { return issuedPrefix + text }

// NewKeyID returns the id for a request with an idempotency key, which must not be empty.
// The request has the number 1. Refuse an empty key before the log, or all such requests count as one.
func NewKeyID(key string) string { return keyPrefix + key }

// IsKey reports whether id is a result of NewKeyID. It is quicker than KindOf.
func IsKey(id string) bool { return strings.HasPrefix(id, keyPrefix) }

// KindOf returns the kind of an id. Every id that has no other form is a chosen one.
func KindOf(id string) Kind {
	text, issued := strings.CutPrefix(id, issuedPrefix)
	switch {
	case issued && len(text) == issuedText && strings.Trim(text, issuedAlphabet) == "":
		return Issued
	case IsKey(id):
		return Key
	}
	return Chosen
}
