package api

import (
	"encoding/json/jsontext"
	"strings"
)

// HeaderConfiguration is in every answer: the index of the newest configuration that the
// answering server knows, in decimal. When it grows, members may have come or gone.
const HeaderConfiguration = "Raft-Configuration"

// HeaderCluster is the id of the cluster, in each answer with a result. If a request has it, a
// server of another cluster answers StatusNotLeader and does nothing.
const HeaderCluster = "Raft-Cluster"

// HeaderLeader is in the answers of a server that does not lead: the address of the
// leader for clients, host:port, or "" if the server does not know it. Further requests to
// the leader itself are faster.
const HeaderLeader = "Raft-Leader"

// HeaderRequestID is in every answer, and a request can have it. The servers' logs name each
// request by it. A server makes a new one if the request has none, or one that is longer than
// MaxRequestIDBytes or has characters other than letters, digits and "-_.:/+=@". It does
// not identify a write; ClientID and RequestID do.
const HeaderRequestID = "X-Request-Id"

// MaxRequestIDBytes limits HeaderRequestID.
const MaxRequestIDBytes = 64

// Response is an answer: one of the structs in this package, by pointer.
type Response interface {
	Head() ErrorResponse
}

// ErrorResponse is an answer without a result. All other answers have the fields that they need of it.
type ErrorResponse struct {
	RespStatus Status
	Outcome    Outcome

	// Leader is the id of the leader and LeaderHTTP its address for clients, host:port.
	// They are 0 and "" if the answering server does not know them.
	Leader     uint64 `json:",omitzero"`
	LeaderHTTP string `json:",omitzero"`

	// PresentVersion comes with StatusConditionFailed: the version that the key had, or 0 if
	// it was absent.
	PresentVersion uint64 `json:",omitzero"`

	Error string `json:",omitzero"` // for people

	// Damaged comes with StatusBadRequest if the refusal is about how this copy of the request has
	// arrived, and not about its content: it was cut off, came too slowly, or had a wrong length, Host
	// or Origin in its headers. Another copy can succeed, or may have been applied already.
	Damaged bool `json:",omitzero"`

	// Duplicate says that this is the result of an earlier attempt of the write. A refusal
	// then describes the key as it was at that time, and only a write with a new identity tries again.
	Duplicate bool `json:",omitzero"`
}

// Refuse returns an answer without a result. The outcome is that of the status. If text
// quotes bytes that are not UTF-8, they are replaced.
func Refuse(s Status, text string) *ErrorResponse {
	return &ErrorResponse{RespStatus: s, Outcome: s.Outcome(), Error: strings.ToValidUTF8(text, "\uFFFD")}
}

// SessionResponse has the new ClientID.
type SessionResponse struct {
	RespStatus Status
	Outcome    Outcome
	ClientID   ClientID `json:",omitzero"` // absent after an IdempotencyKey was closed
	Leader     uint64   `json:",omitzero"`
	LeaderHTTP string   `json:",omitzero"`
	Error      string   `json:",omitzero"`
}

// PutResponse is the answer to every write of one key but a CASRequest.
type PutResponse struct {
	RespStatus Status
	Outcome    Outcome
	KeyFound   bool   // whether Key was there before
	PrevValue  string // what it held; "" if it was absent
	Version    uint64 // the key's version now: the number of writes that the store has executed

	PresentVersion uint64 `json:",omitzero"` // see ErrorResponse

	Encoding   Encoding `json:",omitzero"` // of PrevValue
	Duplicate  bool     `json:",omitzero"` // an earlier attempt was carried out; this is its result
	Leader     uint64   `json:",omitzero"`
	LeaderHTTP string   `json:",omitzero"`
	Error      string   `json:",omitzero"`
	Damaged    bool     `json:",omitzero"` // see ErrorResponse
}

// AppendResponse is a PutResponse.
type AppendResponse PutResponse

// DeleteResponse is a PutResponse. Version is 0: the key is gone.
type DeleteResponse PutResponse

// CASResponse tells what Key held before, and whether it was replaced.
type CASResponse struct {
	RespStatus Status
	Outcome    Outcome
	KeyFound   bool
	PrevValue  string
	Swapped    bool   // whether Key held CompareValue and holds Value now
	Version    uint64 // the key's version after this; 0 if it is absent

	Encoding   Encoding `json:",omitzero"` // of PrevValue
	Duplicate  bool     `json:",omitzero"`
	Leader     uint64   `json:",omitzero"`
	LeaderHTTP string   `json:",omitzero"`
	Error      string   `json:",omitzero"`
	Damaged    bool     `json:",omitzero"` // see ErrorResponse
}

// GetResponse tells what Key holds.
type GetResponse struct {
	RespStatus Status
	Outcome    Outcome
	KeyFound   bool   // whether the key exists
	Value      string // "" if the key is absent
	Version    uint64 // of the key; 0 if it is absent

	Encoding Encoding `json:",omitzero"` // of Value

	Age // its fields stand among the others

	Leader     uint64 `json:",omitzero"`
	LeaderHTTP string `json:",omitzero"`
	Error      string `json:",omitzero"`

	TTLMillis uint64 `json:",omitzero"` // see Item
}

// BatchResponse has the results of a batch that was carried out.
type BatchResponse struct {
	RespStatus Status
	Outcome    Outcome

	// Results are in the order of the operations. Each is the answer that the operation
	// would have got alone, as JSON: read it with DecodeResponse.
	Results []jsontext.Value

	Leader     uint64 `json:",omitzero"`
	LeaderHTTP string `json:",omitzero"`
	Error      string `json:",omitzero"`
	Damaged    bool   `json:",omitzero"` // see ErrorResponse
}

// Age says how old the state is that a read has seen. An answer that can be old has Stale
// and AgeMillis: how many milliseconds ago this server last had the newest state.
// AgeMillis is nil if the server has not had the newest state since its start.
type Age struct {
	Stale        bool    `json:",omitzero"` // whether the answer can be old
	AppliedIndex uint64  `json:",omitzero"` // the last entry that the state includes
	AgeMillis    *uint64 `json:",omitzero"` // how long ago this server last had the newest state
}

// ScanResponse has keys in the order of their bytes, all from one state of the store,
// that of AppliedIndex. If Next is set, there are more. To get them from the same state,
// ask the same server again, with Next as After and AppliedIndex as At.
type ScanResponse struct {
	RespStatus Status
	Outcome    Outcome
	Items      []Item // one page of keys
	Next       string `json:",omitzero"` // the After of the next page; absent on the last page
	Age               // its fields stand among the others
	Leader     uint64 `json:",omitzero"`
	LeaderHTTP string `json:",omitzero"`
	Error      string `json:",omitzero"`

	Count *uint64 `json:",omitzero"` // the number of keys, only with CountOnly
}

// Item is a key and what it holds.
type Item struct {
	Key      string   // always text
	Value    string   // what the key holds
	Version  uint64   // of the key
	Encoding Encoding `json:",omitzero"` // of Value

	// TTLMillis is the remaining lifetime in the state that was read, at least 1. It is 0 if the
	// key does not expire, or if the request had no WithTTL. The clock of an idle store moves
	// once a second, so the key can expire about a second earlier than this says.
	TTLMillis uint64 `json:",omitzero"`
}

// Head returns the answer itself.
func (r *ErrorResponse) Head() ErrorResponse { return *r }

// Head returns the fields that all answers share.
func (r *SessionResponse) Head() ErrorResponse {
	return ErrorResponse{r.RespStatus, r.Outcome, r.Leader, r.LeaderHTTP, 0, r.Error, false, false}
}

// Head returns the fields that all answers share.
func (r *PutResponse) Head() ErrorResponse {
	return ErrorResponse{r.RespStatus, r.Outcome, r.Leader, r.LeaderHTTP, r.PresentVersion, r.Error, r.Damaged, r.Duplicate}
}

// Head returns the fields that all answers share.
func (r *AppendResponse) Head() ErrorResponse { return (*PutResponse)(r).Head() }

// Head returns the fields that all answers share.
func (r *DeleteResponse) Head() ErrorResponse { return (*PutResponse)(r).Head() }

// Head returns the fields that all answers share.
func (r *CASResponse) Head() ErrorResponse {
	return ErrorResponse{r.RespStatus, r.Outcome, r.Leader, r.LeaderHTTP, 0, r.Error, r.Damaged, r.Duplicate}
}

// Head returns the fields that all answers share.
func (r *GetResponse) Head() ErrorResponse {
	return ErrorResponse{r.RespStatus, r.Outcome, r.Leader, r.LeaderHTTP, 0, r.Error, false, false}
}

// Head returns the fields that all answers share.
func (r *BatchResponse) Head() ErrorResponse {
	return ErrorResponse{r.RespStatus, r.Outcome, r.Leader, r.LeaderHTTP, 0, r.Error, r.Damaged, false}
}

// Head returns the fields that all answers share.
func (r *ScanResponse) Head() ErrorResponse {
	return ErrorResponse{r.RespStatus, r.Outcome, r.Leader, r.LeaderHTTP, 0, r.Error, false, false}
}
