// Package api is what the service and its clients say to each other: requests and
// answers as structs, and how they are written in JSON. It also defines the HTTP paths,
// headers and status codes, but does no I/O. There are four types to know:
//
//   - [Request]: what a client asks for. A [KeyRequest] is about one key.
//   - [Response]: the answer. It always has a status and an outcome.
//   - [Status] says in one word how a request ended.
//   - [Outcome] says whether a write was applied.
//
// Reading order:
//
//	requests.go   what clients can ask for; the table at its top lists everything
//	responses.go  what they get back
//	txn.go        transactions, Add and lifetimes; watch.go: waiting for a change
//	status.go     Status and Outcome
//	identity.go   how a write is recognised when it comes again
//	admin.go      the same for operators; sessions.go: the session table; upgrade.go: formats
//	json.go       Decode and Encode
//
// fastjson.go and fastjson_text.go do the same as json.go, faster, for the most common requests and answers.
// You can skip them.
//
// The field names are those of the posts. docs/http.md shows every endpoint.
package api
