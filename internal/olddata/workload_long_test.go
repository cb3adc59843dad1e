//go:build long

package olddata

import (
	"encoding/base64"
	"fmt"
	"strings"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/api"
)

// workload writes to a cluster in every way that the store offers. Its requests are JSON text, so that they do not
// depend on the current types in package api. If you add a request or a key, update [contentOf].
type workload struct {
	*cluster
	round string // replaces $round in each request, so that every round has its own keys and clients
	sent  []recordedRequest
}

// runWorkload returns the requests that a client could retry. When it returns, every server has applied them.
func runWorkload(c *cluster, round string) []recordedRequest {
	w := &workload{cluster: c, round: round}
	w.writeInSession("laptop-$round", "$round/chosen")
	w.writeInSession(w.openSession(), "$round/issued")
	w.writeUnusualValues()
	w.writeBatches()
	w.writeTransactions()
	w.writeWithTTLs()
	w.raiseLimits()
	w.prepareRefusals()
	w.writeWithoutIdentity()
	c.cli("append", round+"/cli", "x", "--session", "session.json")
	c.cli("check")
	return w.sent
}

func (w *workload) expand(text string) string { return strings.ReplaceAll(text, "$round", w.round) }

// send sends a request and records it for a retry. The store refuses some of these requests, as intended.
func (w *workload) send(path, idempotencyKey, body string) answer {
	request := recordedRequest{
		Name:           fmt.Sprintf("%s: request %d, to %s", w.round, len(w.sent)+1, path),
		Path:           path,
		IdempotencyKey: w.expand(idempotencyKey),
		Body:           []byte(w.expand(body)),
	}
	w.sent = append(w.sent, request)
	got := ask[answer](w.t, w.httpAddr(1), path, request.IdempotencyKey, request.Body)
	require.Contains(w.t, []string{"OK", "ConditionFailed", "RequestMismatch"}, got.RespStatus, request.Name)
	return got
}

func (w *workload) openSession() (clientID string) {
	return string(ask[api.SessionResponse](w.t, w.httpAddr(1), api.PathSession, "", []byte(`{}`)).ClientID)
}

// writeInSession acknowledges nothing, so the session must keep the result of every write.
func (w *workload) writeInSession(clientID, key string) {
	for i, write := range []struct{ path, fields string }{
		{api.PathPut, `"Key":"$key","Value":"a"`},
		{api.PathAppend, `"Key":"$key","Value":"b"`},
		{api.PathCAS, `"Key":"$key","CompareValue":"ab","Value":"c"`},
		{api.PathCAS, `"Key":"$key","CompareValue":"no","Value":"d"`},
		{api.PathCAS, `"Key":"$key-new","ExpectAbsent":true,"Value":"e"`},
		{api.PathPut, `"Key":"$key","Value":"f","IfVersion":999`},
		{api.PathPut, `"Key":"$key-gone","Value":"g","IfVersion":0`},
		{api.PathDelete, `"Key":"$key-gone"`},
	} {
		fields := strings.ReplaceAll(write.fields, "$key", key)
		w.send(write.path, "", fmt.Sprintf(`{%s,"ClientID":%q,"RequestID":%d,"AckedThrough":0}`, fields, clientID, i+1))
	}
}

func (w *workload) writeUnusualValues() {
	everyByte := make([]byte, 256)
	for i := range everyByte {
		everyByte[i] = byte(i)
	}
	binary := base64.StdEncoding.EncodeToString(everyByte)
	w.send(api.PathPut, "$round-binary", fmt.Sprintf(`{"Key":"$round/binary","Value":%q,"Encoding":"base64"}`, binary))
	w.send(api.PathPut, "$round-text", `{"Key":"$round/ключ 鍵","Value":"grüß\n\t\"dich\""}`)
	w.send(api.PathPut, "$round-empty", `{"Key":"$round/empty","Value":""}`)
	w.send(api.PathPut, "$round-long", fmt.Sprintf(`{"Key":"$round/long","Value":%q}`, strings.Repeat("0123456789", 500)))
}

func (w *workload) writeBatches() {
	w.send(api.PathAppend, "$round-order", `{"Key":"$round/cart","Value":"pen;"}`)
	w.send(api.PathBatch, "$round-batch", `{"Operations":[
		{"Append":{"Key":"$round/cart","Value":"ink;"}},
		{"Put":{"Key":"$round/cart","Value":"x","IfVersion":0}},
		{"Get":{"Key":"$round/cart"}},
		{"Delete":{"Key":"$round/never"}}]}`)
	w.send(api.PathBatch, "", `{"Operations":[
		{"Append":{"Key":"$round/pair","Value":"1","ClientID":"batch-$round","RequestID":1,"AckedThrough":0}},
		{"Append":{"Key":"$round/pair","Value":"2","ClientID":"batch-$round","RequestID":2,"AckedThrough":0}}]}`)
}

// writeTransactions deposits enough for only the first of two transfers.
func (w *workload) writeTransactions() {
	const transfer = `{"Operations":[
		{"Add":{"Key":"$round/ann","Amount":-20,"Min":0}},
		{"Add":{"Key":"$round/bob","Amount":20}}]}`
	w.send(api.PathAdd, "$round-deposit", `{"Key":"$round/ann","Amount":30}`)
	w.send(api.PathTxn, "$round-paid", transfer)
	w.send(api.PathTxn, "$round-refused", transfer)
}

// writeWithTTLs leaves two keys with a TTL, and waits for a third to expire.
func (w *workload) writeWithTTLs() {
	year := (365 * 24 * time.Hour).Milliseconds()
	w.send(api.PathTxn, "", fmt.Sprintf(`{"ClientID":"txn-$round","RequestID":1,"AckedThrough":0,"Operations":[
		{"Put":{"Key":"$round/lease","Value":"t","TTLMillis":%d}},
		{"Check":{"Key":"$round/never","IfVersion":0}}]}`, year))

	longestIdempotencyKey := w.round + strings.Repeat("k", 255-len(w.round))
	lock := w.send(api.PathPut, longestIdempotencyKey,
		fmt.Sprintf(`{"Key":"$round/lock","Value":"ann","IfVersion":0,"TTLMillis":%d}`, year/2))
	w.send(api.PathRenew, "$round-renew",
		fmt.Sprintf(`{"Key":"$round/lock","IfVersion":%d,"TTLMillis":%d}`, lock.Version, year))

	w.send(api.PathPut, "$round-expired", `{"Key":"$round/expired","Value":"x","TTLMillis":100}`)
	w.await("a key to expire", func() bool { return !w.post(1, api.PathGet, w.expand(`{"Key":"$round/expired"}`)).KeyFound })
}

func (w *workload) raiseLimits() {
	limits := settingsOf(w.t, w.httpAddr(1))
	places, retention := limits.Places+1000, limits.RetentionMillis+uint64(time.Hour.Milliseconds())
	w.post(1, api.PathAdminLimits, fmt.Sprintf(`{"Places":%d,"RetentionMillis":%d}`, places, retention))
}

// prepareRefusals sends three requests whose retries must be refused: one that the client then acknowledges, one in
// a session that it then closes, and one that reuses an idempotency key from writeBatches.
func (w *workload) prepareRefusals() {
	w.send(api.PathAppend, "", `{"Key":"$round/acked","Value":"1","ClientID":"acked-$round","RequestID":1}`)
	w.send(api.PathAppend, "", `{"Key":"$round/acked","Value":"2","ClientID":"acked-$round","RequestID":2}`)

	clientID := w.openSession()
	w.send(api.PathAppend, "", fmt.Sprintf(`{"Key":"$round/closed","Value":"1","ClientID":%q,"RequestID":1}`, clientID))
	w.post(1, api.PathSessionClose, fmt.Sprintf(`{"ClientID":%q}`, clientID))

	w.send(api.PathAppend, "$round-order", `{"Key":"$round/cart","Value":"another;"}`)
}

// writeWithoutIdentity adds log entries that the store does not deduplicate, so they are not recorded for a retry.
func (w *workload) writeWithoutIdentity() {
	w.post(1, api.PathPut, w.expand(`{"Key":"$round/plain","Value":"p"}`))
	w.post(1, api.PathCAS, w.expand(`{"Key":"$round/plain","CompareValue":"p","Value":"q"}`))
	w.post(1, api.PathGet, w.expand(`{"Key":"$round/plain","Consistency":"log"}`))
}
