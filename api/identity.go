package api

import (
	"encoding/json/jsontext"
	"errors"
	"strings"
)

// HeaderIdempotencyKey is a header that a write can have in place of ClientID and
// RequestID: text that no other write has, 1 to MaxLongIdempotencyKeyBytes printable ASCII
// characters. If it has a space, quote, backslash or comma, it must stand in double
// quotes, with a backslash before each quote and backslash.
const HeaderIdempotencyKey = "Idempotency-Key"

// HeaderIdempotentReplayed is "true" in the answer to a write with an Idempotency-Key if
// an earlier copy of it was carried out.
const HeaderIdempotentReplayed = "Idempotent-Replayed"

// The longest identities, in bytes.
const (
	MaxClientIDBytes       = 64
	MaxIdempotencyKeyBytes = 64 // in every store

	MaxLongIdempotencyKeyBytes = 255 // in a store with FormatTxn
)

// ClientID names the session that a write belongs to. The empty ClientID is no client. In
// JSON it can be a string or an integer: 7 and "7" are the same client. It is written as a
// string.
type ClientID string

var errClientIDType = errors.New("ClientID must be a string or an integer")

// UnmarshalJSONFrom reads a string or an integer. It does not go through a float64, which
// would merge clients with numbers above 2^53.
func (id *ClientID) UnmarshalJSONFrom(dec *jsontext.Decoder) error {
	token, err := dec.ReadToken()
	if err != nil {
		return err
	}
	switch token.Kind() {
	case '"':
		*id = ClientID(token.String())
	case '0':
		text := token.String()
		if !isInteger(text) {
			return errClientIDType
		}
		*id = ClientID(text)
	default:
		return errClientIDType
	}
	return nil
}

// isInteger reports whether a JSON number has no fraction and no exponent. It refuses
// "-0", because "0" would be another client.
func isInteger(number string) bool {
	for i, c := range number {
		if (c < '0' || c > '9') && (c != '-' || i != 0) {
			return false
		}
	}
	return number != "-0"
}

// validateIdentity refuses half an identity. If a client forgets one field, its writes
// would otherwise lose their protection without an error.
func validateIdentity(id ClientID, number uint64, acked *uint64) error {
	switch {
	case id == "" && number == 0 && acked == nil:
		return nil
	case id == "":
		return badRequest("RequestID or AckedThrough without ClientID")
	case number == 0:
		return badRequest("ClientID needs a RequestID of 1 or more")
	case len(id) > MaxClientIDBytes:
		return badRequest("ClientID has %d bytes; the limit is %d", len(id), MaxClientIDBytes)
	case acked != nil && *acked >= number:
		return badRequest("AckedThrough %d must be less than RequestID %d", *acked, number)
	}
	return nil
}

// Acked returns what a write acknowledges: AckedThrough or, if that is absent,
// RequestID-1. For a write without identity it returns 0.
func Acked(number uint64, ackedThrough *uint64) uint64 {
	switch {
	case ackedThrough != nil:
		return *ackedThrough
	case number == 0:
		return 0
	}
	return number - 1
}

// SessionRequest asks for a ClientID that no other client has or will have.
type SessionRequest struct{}

func (r *SessionRequest) required() []string { return nil }

// Validate implements Request.
func (r *SessionRequest) Validate(Limits) error { return nil }

// SessionCloseRequest says that a client is done, so that the server can forget it. Wait
// for all answers first: a write that is still under way can be refused. If the client
// chose its ClientID itself, a late copy of request 1 would be carried out again.
type SessionCloseRequest struct {
	ClientID ClientID `json:",omitzero"` // the session to close

	// IdempotencyKey, in place of ClientID, forgets a key. A late copy of its request would
	// be carried out again.
	IdempotencyKey string `json:",omitzero"`
}

func (r *SessionCloseRequest) required() []string {
	if r.IdempotencyKey != "" {
		return nil
	}
	return []string{"ClientID"}
}

// Validate implements Request.
func (r *SessionCloseRequest) Validate(Limits) error {
	switch {
	case r.IdempotencyKey != "" && r.ClientID != "":
		return badRequest("a session belongs to a ClientID or to an IdempotencyKey, not to both")
	case r.IdempotencyKey != "":
		return nil
	case r.ClientID == "":
		return badRequest("ClientID must not be empty")
	}
	return validateIdentity(r.ClientID, 1, nil)
}

// ParseLongIdempotencyKey reads the values of HeaderIdempotencyKey. The key is "" if there are
// none. The error is a *RequestError. It refuses every key that two servers could read in
// different ways, and keys of more than MaxLongIdempotencyKeyBytes.
func ParseLongIdempotencyKey(values []string) (key string, err error) {
	switch len(values) {
	case 0:
		return "", nil
	case 1:
	default:
		return "", badRequest("there are %d Idempotency-Key headers; send one", len(values))
	}
	text := strings.Trim(values[0], " \t")
	if inner, quoted := strings.CutPrefix(text, `"`); quoted {
		key, err = unquote(inner)
	} else if key = text; strings.ContainsAny(text, " \"\\,") {
		err = badRequest("Idempotency-Key has a space, quote, backslash or comma; put it in double quotes")
	}
	switch {
	case err != nil:
		return "", err
	case key == "":
		return "", badRequest("Idempotency-Key must not be empty")
	case len(key) > MaxLongIdempotencyKeyBytes:
		return "", badRequest("Idempotency-Key has %d bytes; the limit is %d", len(key), MaxLongIdempotencyKeyBytes)
	}
	for _, c := range []byte(key) {
		if c < ' ' || c > '~' {
			return "", badRequest("Idempotency-Key has a character that is not printable ASCII")
		}
	}
	return key, nil
}

// unquote reads a string of RFC 8941, from after its first quote.
func unquote(text string) (string, error) {
	var key strings.Builder
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '"' && i == len(text)-1:
			return key.String(), nil
		case c == '"':
			return "", badRequest("Idempotency-Key has text after its closing quote")
		case c == '\\':
			i++
			if i == len(text) || text[i] != '"' && text[i] != '\\' {
				return "", badRequest(
					"Idempotency-Key has a backslash that is not followed by a quote or a backslash")
			}
		}
		key.WriteByte(text[i])
	}
	return "", badRequest("Idempotency-Key has no closing quote")
}
