package demo

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"raftkv/api"
)

// These values of wish.Path are operations of the page that have no path of their own in the HTTP API.
const (
	wishExpire   = "expire"    // a put with a TTL
	wishTransfer = "transfer"  // a transaction of two adds
	wishLock     = "lock"      // a put with a TTL, if the key is absent
	wishGuarded  = "guarded"   // a transaction: a check of the lock, and a put
	wishUnlock   = "unlock"    // a delete, if the key's version is still the tab's fencing token
	ttlShown     = "8 seconds" // ttlMillis in words

	ttlMillis = 8000
)

// wish is an operation that the visitor has chosen on the page. If Again is set, the tab's last request is
// retried with the same request number, at another server.
type wish struct {
	Tab                string // the ID of the browser tab, which the page chooses
	Again              bool
	Path               string
	Key, Value, Expect string
	To                 string // the key that a transfer goes to
}

// request is the HTTP request that carries out a wish.
type request struct {
	wish
	path   string
	body   []byte
	text   string // for the page
	number uint64 // 0 for a read
}

// request returns the request for a wish, with the tab's next request number. The page shows the text of
// an error to the visitor.
func (t *tab) request(w wish) (request, error) {
	shown := wish{Key: brief(w.Key), To: brief(w.To), Value: briefValue(w.Value), Expect: briefValue(w.Expect)}
	r := request{wish: w, path: w.Path, number: t.number + 1, text: fmt.Sprintf("%s %s %s", strings.TrimPrefix(w.Path, "/"), shown.Key, shown.Value)}
	amount, notANumber := strconv.ParseInt(strings.TrimSpace(w.Value), 10, 64)
	if notANumber != nil && (w.Path == api.PathAdd || w.Path == wishTransfer) {
		return r, fmt.Errorf("%q is not a whole number", shown.Value)
	}
	if t.token == 0 && (w.Path == wishGuarded || w.Path == wishUnlock) {
		return r, errors.New("acquire the lock first")
	}
	put := api.PutRequest{Key: w.Key, Value: w.Value, ClientID: t.id, RequestID: r.number}
	var body api.Request = &put
	switch w.Path {
	case api.PathPut, api.PathAppend:
	case api.PathGet:
		body, r.number, r.text = &api.GetRequest{Key: w.Key}, 0, "get "+shown.Key
	case api.PathCAS:
		body = &api.CASRequest{Key: w.Key, CompareValue: w.Expect, Value: w.Value, ClientID: t.id, RequestID: r.number}
		r.text = fmt.Sprintf("cas %s %s → %s", shown.Key, shown.Expect, shown.Value)
	case api.PathAdd:
		body = &api.AddRequest{Key: w.Key, Amount: amount, ClientID: t.id, RequestID: r.number}
	case wishExpire:
		put.TTLMillis = ttlMillis
		r.path, r.text = api.PathPut, fmt.Sprintf("put %s %s with a TTL of %s", shown.Key, shown.Value, ttlShown)
	case wishLock:
		put.Value, put.TTLMillis, put.IfVersion = t.name, ttlMillis, new(uint64(0))
		r.path, r.text = api.PathPut, "lock "+shown.Key
	case wishUnlock:
		body = &api.DeleteRequest{Key: t.lock, IfVersion: &t.token, ClientID: t.id, RequestID: r.number}
		r.path, r.text = api.PathDelete, "unlock "+brief(t.lock)
	case wishTransfer:
		body = t.txn(&api.AddRequest{Key: w.Key, Amount: -amount, Min: new(int64(0))}, &api.AddRequest{Key: w.To, Amount: amount})
		r.path, r.text = api.PathTxn, fmt.Sprintf("transfer %d from %s to %s", amount, shown.Key, shown.To)
	case wishGuarded:
		body = t.txn(&api.CheckRequest{Key: t.lock, IfVersion: t.token}, &api.PutRequest{Key: w.Key, Value: w.Value})
		r.path, r.text = api.PathTxn, fmt.Sprintf("put %s %s with token %d", shown.Key, shown.Value, t.token)
	default:
		return r, fmt.Errorf("the page has no operation %q", w.Path)
	}
	var err error
	r.body, err = api.Encode(body)
	return r, err
}

func (t *tab) txn(first, second api.Request) *api.TxnRequest {
	return &api.TxnRequest{Operations: []api.BatchOperation{{Request: first}, {Request: second}}, ClientID: t.id, RequestID: t.number + 1}
}

// outcome describes a server's answer for the page, as a short label and as a sentence. For a plain write
// that was applied, the sentence is "".
func (r request) outcome(server int, got answer) (short, sentence string) {
	r.Key, r.To, r.Expect, got.Value = brief(r.Key), brief(r.To), briefValue(r.Expect), briefValue(got.Value)
	short = string(got.RespStatus)
	switch failed := got.RespStatus == api.StatusConditionFailed; {
	case failed && r.Path == wishTransfer:
		return short, fmt.Sprintf("Refused, because %s would fall below 0. Neither key has changed. Add something to %[1]s first.", r.Key)
	case failed && r.Path == wishLock:
		return short, "The lock is taken. It becomes free when its holder unlocks it or its TTL expires."
	case failed:
		return short, "Refused, because the client no longer holds the lock. Its fencing token is stale, so it cannot disturb the next holder."
	case got.RespStatus != api.StatusOK:
		return short, fmt.Sprintf("Server %d refuses the request: %.200s.", server, strings.TrimSuffix(short+": "+got.Error, ": "))
	}
	switch {
	case r.Path == api.PathGet && !got.KeyFound:
		return "nothing", fmt.Sprintf("Server %d answers: there is no %s.", server, r.Key)
	case r.Path == api.PathGet:
		return strconv.Quote(got.Value), fmt.Sprintf("Server %d answers: %s holds %q.", server, r.Key, got.Value)
	case r.Path == api.PathCAS && !got.Swapped:
		return "not swapped", fmt.Sprintf("Server %d changed nothing, because %s does not hold %q.", server, r.Key, r.Expect)
	case r.Path == wishTransfer:
		return short, fmt.Sprintf("Done. A single log entry changed both %s and %s, so no crash can leave half a transfer.", r.Key, r.To)
	case r.Path == wishExpire:
		return short, fmt.Sprintf("Done. The key %s has a TTL of %s. The leader appends ticks that carry its time, so all servers delete the key at the same entry.", r.Key, ttlShown)
	case r.Path == wishLock:
		return fmt.Sprint("token ", got.Version), fmt.Sprintf("Lock acquired, with a TTL of %s and token %d. In the same tab, try “put under lock” now, and again once the lock has expired.",
			ttlShown, got.Version)
	case r.Path == wishGuarded:
		return short, "Done. A single transaction checked the token and wrote the key."
	}
	return short, ""
}
