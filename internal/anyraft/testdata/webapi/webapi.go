// Package webapi has the messages between packages web and webclient.
package webapi

// Verdict says what has become of an order.
type Verdict int

// The numbers differ from the posts' on purpose.
const (
	StatusOK Verdict = iota
	StatusDuplicateRequest
	StatusFailedCommit
	StatusNotLeader
)

// Order is a request. A client's orders have rising numbers.
type Order struct {
	Verb, Key, Text string
	Client, Number  int
}

// Answer is a response. Its Number must not be taken for a status.
type Answer struct {
	Number  int
	Verdict Verdict `json:"verdict"`
	Old     string
	Found   bool
}
