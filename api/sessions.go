package api

// SessionsResponse says who takes the places in the answering server's session table, and
// what the limits are (docs/sessions.md).
type SessionsResponse struct {
	RespStatus Status
	Outcome    Outcome

	Places      uint64 // the limit of each kind of client
	Issued      SessionUsage
	Chosen      SessionUsage
	Keys        SessionUsage // Idempotency-Keys
	ResultBytes uint64       // values in the results that are kept for repetitions

	RetentionMillis uint64 `json:",omitzero"` // how long an unused session is kept

	// Sessions are those with the most places. Of equal ones, the least recently used come
	// first.
	Sessions []SessionInfo

	Leader     uint64 `json:",omitzero"`
	LeaderHTTP string `json:",omitzero"`
	Error      string `json:",omitzero"`
}

// SessionUsage is what the clients of one kind take.
type SessionUsage struct {
	Sessions int // how many sessions there are
	Places   int // how many requests the store remembers for them
}

// SessionInfo describes a session. It belongs to a ClientID or to an Idempotency-Key.
type SessionInfo struct {
	ClientID       ClientID `json:",omitzero"` // absent for an Idempotency-Key
	IdempotencyKey string   `json:",omitzero"` // absent for a ClientID
	Places         int      // how many requests the store remembers for it
	ResultBytes    uint64   // of the values in its stored results
	UnusedSeconds  uint64   // since its last write, in the time of the log
}

// Head returns the fields that all answers share.
func (r *SessionsResponse) Head() ErrorResponse {
	return ErrorResponse{r.RespStatus, r.Outcome, r.Leader, r.LeaderHTTP, 0, r.Error, false, false}
}

// The most that a LimitsRequest can ask for.
const (
	MaxPlaces          = 100_000_000
	MaxRetentionMillis = MaxTTLMillis
)

// LimitsRequest raises limits of the session table (docs/sessions.md). A limit that is 0
// stays as it is. A limit below the present one gets StatusBadRequest, and nothing changes.
// The request needs FormatTxn, and can be repeated.
type LimitsRequest struct {
	Places          uint64 `json:",omitzero"` // how many requests the store remembers for each kind of client
	RetentionMillis uint64 `json:",omitzero"` // how long it keeps an unused session or Idempotency-Key
}

func (r *LimitsRequest) required() []string { return nil }

// Validate implements Request. The server compares with the present limits when it applies
// the entry.
func (r *LimitsRequest) Validate(Limits) error {
	switch {
	case r.Places == 0 && r.RetentionMillis == 0:
		return badRequest("the request changes nothing; set Places or RetentionMillis")
	case r.Places > MaxPlaces:
		return badRequest("Places %d must be at most %d", r.Places, MaxPlaces)
	case r.RetentionMillis > MaxRetentionMillis:
		return badRequest("RetentionMillis %d must be at most %d (365 days)", r.RetentionMillis, uint64(MaxRetentionMillis))
	}
	return nil
}

// LimitsResponse has the limits that are in force.
type LimitsResponse struct {
	RespStatus      Status
	Outcome         Outcome
	Places          uint64 // see LimitsRequest
	RetentionMillis uint64 // see LimitsRequest
	Leader          uint64 `json:",omitzero"`
	LeaderHTTP      string `json:",omitzero"`
	Error           string `json:",omitzero"`
}

// Head returns the fields that all answers share.
func (r *LimitsResponse) Head() ErrorResponse {
	return ErrorResponse{r.RespStatus, r.Outcome, r.Leader, r.LeaderHTTP, 0, r.Error, false, false}
}
