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
	Sessions int
	Places   int
}

// SessionInfo describes a session. It belongs to a ClientID or to an Idempotency-Key.
type SessionInfo struct {
	ClientID       ClientID `json:",omitzero"`
	IdempotencyKey string   `json:",omitzero"`
	Places         int
	ResultBytes    uint64
	UnusedSeconds  uint64 // since its last write, in the time of the log
}

// Head returns the fields that all answers share.
func (r *SessionsResponse) Head() ErrorResponse {
	return ErrorResponse{r.RespStatus, r.Outcome, r.Leader, r.LeaderHTTP, 0, r.Error}
}
