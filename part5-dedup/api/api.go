// Package api has the JSON bodies of requests and answers. A client POSTs PutRequest to
// /put, and so on. Keys and values must be UTF-8 text.
//
// Each command has two types, such as [PutRequest] and [PutResponse]. Every response begins
// with a [Head], which has the [ResponseStatus].
// An [Identity] lets the service recognise a repeated request.
package api

import "errors"

// ResponseStatus says whether a command was carried out.
type ResponseStatus string

// The statuses.
const (
	// StatusOK: the command was carried out, and the answer has its result.
	StatusOK ResponseStatus = "OK"
	// StatusNotLeader: this server did nothing, because it does not lead or has stopped.
	// Ask another server.
	StatusNotLeader ResponseStatus = "NotLeader"
	// StatusFailedCommit: the result is unknown. The command is in a log. It may have
	// been carried out already, may be carried out later, or may never be.
	StatusFailedCommit ResponseStatus = "FailedCommit"
	// StatusDuplicateRequest: the service carried out this request, or a later request of
	// the same client, earlier. It did nothing this time.
	StatusDuplicateRequest ResponseStatus = "DuplicateRequest"
)

// Identity names a request. A retry has the same Identity, but each new request must have
// a different one.
type Identity struct {
	ClientID  int64 // at least 1; each client has its own
	RequestID int64 // at least 1; each request of a client has a higher one
}

// Validate returns an error if the Identity is missing. Requests without an Identity would
// look like duplicates of each other.
func (id Identity) Validate() error {
	if id.ClientID < 1 || id.RequestID < 1 {
		return errors.New("ClientID and RequestID must be at least 1")
	}
	return nil
}

// Head is the beginning of every answer.
type Head struct {
	RespStatus ResponseStatus
	Error      string `json:",omitempty"` // a message for people, if the status is not StatusOK
}

// PutRequest sets Key to Value.
type PutRequest struct {
	Key   string
	Value string
	Identity
}

// PutResponse answers PutRequest.
type PutResponse struct {
	Head
	KeyFound  bool   // whether the key had a value before
	PrevValue string // that value
}

// AppendRequest appends Value to the value of Key. If Key has no value, it sets Key to
// Value.
type AppendRequest struct {
	Key   string
	Value string
	Identity
}

// AppendResponse answers AppendRequest.
type AppendResponse struct {
	Head
	KeyFound  bool   // whether the key had a value before
	PrevValue string // that value
}

// CASRequest sets Key to Value if its value is CompareValue (compare and swap). If Key has
// no value, it does nothing.
type CASRequest struct {
	Key          string
	CompareValue string
	Value        string
	Identity
}

// CASResponse answers CASRequest. The request changed the value if KeyFound is true and
// PrevValue is CompareValue.
type CASResponse struct {
	Head
	KeyFound  bool   // whether the key had a value before
	PrevValue string // that value
}

// GetRequest asks for the value of Key.
type GetRequest struct {
	Key string
	Identity
}

// GetResponse answers GetRequest.
type GetResponse struct {
	Head
	KeyFound bool
	Value    string
}
