package api

// WatchRequest reads Key, or the keys that begin with Prefix, as soon as they differ from the earlier
// answer that had this Tag. If nothing changes, the server answers after 5 s, or after half its request
// timeout if that is shorter. Every answer has all watched keys, not only the changed keys, and is a
// linearizable read. A watch does not deliver every event: if the keys change twice between two
// requests, the client sees only the last state.
//
// A watch covers at most MaxScanLimit keys and about MaxScanBytes. A watch that would cover more gets
// StatusTooLarge.
type WatchRequest struct {
	Key    string  `json:",omitzero"` // the one key to watch
	Prefix *string `json:",omitzero"` // instead of Key; "" for all keys
	Limit  int     `json:",omitzero"` // with Prefix: watch only the first Limit keys

	// Tag is copied from the last answer that the client got, from any server. A request without a Tag
	// is answered at once.
	Tag      string   `json:",omitzero"`
	Encoding Encoding `json:",omitzero"` // the encoding of the values in the answer
}

// WatchResponse has all watched keys that exist, sorted bytewise by key.
type WatchResponse struct {
	RespStatus   Status
	Outcome      Outcome
	Items        []Item // the watched keys that exist
	AppliedIndex uint64 // the index of the last log entry that the state includes
	Tag          string // an opaque hash of Items; send it in the next request
	Leader       uint64 `json:",omitzero"`
	LeaderHTTP   string `json:",omitzero"`
	Error        string `json:",omitzero"`
}

// Head returns the fields that all answers share.
func (r *WatchResponse) Head() ErrorResponse {
	return ErrorResponse{r.RespStatus, r.Outcome, r.Leader, r.LeaderHTTP, 0, r.Error, false, false}
}

func (r *WatchRequest) required() []string { return nil }

// maxTagBytes allows for longer tags than the 32 bytes that servers send.
const maxTagBytes = 128

// Validate implements Request.
func (r *WatchRequest) Validate(l Limits) error {
	l = l.WithDefaults()
	switch {
	case r.Key == "" && r.Prefix == nil:
		return badRequest(`a watch needs a Key or a Prefix; the Prefix "" means all keys`)
	case r.Key != "" && r.Prefix != nil:
		return badRequest("a watch takes a Key or a Prefix, not both")
	case len(r.Key) > l.KeyBytes || r.Prefix != nil && len(*r.Prefix) > l.KeyBytes:
		return tooLarge("Key or Prefix is longer than the limit for a key, which is %d bytes", l.KeyBytes)
	case r.Limit != 0 && r.Prefix == nil:
		return badRequest("Limit applies only to a watch with a Prefix")
	case r.Limit < 0 || r.Limit > MaxScanLimit:
		return badRequest("Limit %d must be from 1 to %d", r.Limit, MaxScanLimit)
	case len(r.Tag) > maxTagBytes:
		return badRequest("Tag is %d bytes long; send the Tag from the last response, or none", len(r.Tag))
	}
	_, err := r.Encoding.Decode("")
	return err
}
