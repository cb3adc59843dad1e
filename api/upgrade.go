package api

// The formats of a store. The format says which commands its log can have.
const (
	// FormatFirst is the format until the upgrade. The program that founded the cluster
	// can still take over.
	FormatFirst = 1

	// FormatTxn adds transactions, Add, keys that expire, long Idempotency-Keys, and
	// limits that can be raised.
	FormatTxn = 4
)

// UpgradeRequest asks the leader to switch the store to the newest format. The leader
// first asks all members whether they can read it. If one cannot or does not answer, the
// answer is StatusNotUpgraded and names that server. There is no way back. The request can
// be repeated.
type UpgradeRequest struct{}

func (r *UpgradeRequest) required() []string { return nil }

// Validate implements Request.
func (r *UpgradeRequest) Validate(Limits) error { return nil }

// UpgradeResponse has the format of the store.
type UpgradeResponse struct {
	RespStatus Status
	Outcome    Outcome
	Format     int
	Leader     uint64 `json:",omitzero"`
	LeaderHTTP string `json:",omitzero"`
	Error      string `json:",omitzero"`
}

// Head returns the fields that all answers share.
func (r *UpgradeResponse) Head() ErrorResponse {
	return ErrorResponse{r.RespStatus, r.Outcome, r.Leader, r.LeaderHTTP, 0, r.Error}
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
		return badRequest("the request changes nothing; give Places or RetentionMillis")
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
	Places          uint64
	RetentionMillis uint64
	Leader          uint64 `json:",omitzero"`
	LeaderHTTP      string `json:",omitzero"`
	Error           string `json:",omitzero"`
}

// Head returns the fields that all answers share.
func (r *LimitsResponse) Head() ErrorResponse {
	return ErrorResponse{r.RespStatus, r.Outcome, r.Leader, r.LeaderHTTP, 0, r.Error}
}
