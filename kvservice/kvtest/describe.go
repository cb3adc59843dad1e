package kvtest

import (
	"bufio"
	"bytes"
	"encoding/json/v2"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"

	"raftkv/api"
)

const (
	shownRunes = 40 // of a value
	shownItems = 5  // of a scan or a watch

	noAnswer = "no answer"
)

// operation is a request, or one operation of a batch, as the report shows it.
type operation struct {
	request, identity, result string
	parts                     string // the operations of a transaction, each on a new line
	write, ok                 bool
	executed                  bool // this attempt has executed the write
	sawKeys                   bool // the result depends on what the store held
	keysOnly                  bool // the items in the result lack their values
}

// result has the fields of all answers that the report shows.
type result struct {
	api.ErrorResponse
	KeyFound, Swapped *bool
	Value, PrevValue  string
	Encoding          api.Encoding
	Version           uint64
	Duplicate         bool
	Failed            *int
	ClientID          api.ClientID
	TTLMillis         uint64
	Items             []api.Item
	Next              string
	Count             *uint64
	Results           []result
}

// operations decodes the call. The caller holds c.mu.
func (c *call) operations() (operations []operation) {
	var body []byte
	var key string
	if r, err := http.ReadRequest(bufio.NewReader(bytes.NewReader(c.request))); err == nil {
		body, _ = io.ReadAll(r.Body) // a body that is cut off is shown as text
		key = r.Header.Get(api.HeaderIdempotencyKey)
	}
	var answer result
	if _, data, _ := bytes.Cut(c.answer, []byte("\r\n\r\n")); c.answer != nil && json.Unmarshal(data, &answer) != nil {
		answer = result{ErrorResponse: api.ErrorResponse{RespStatus: api.Status("HTTP " + secondWord(c.answer))}}
	}
	request := api.NewRequest(c.path())
	if request == nil || api.Decode(body, request) != nil {
		o := operation{request: secondWord(c.request), write: bytes.HasPrefix(c.request, []byte("POST "))}
		if len(body) > 0 {
			o.request += " " + quote(string(body), "")
		}
		return []operation{o.with(answer)}
	}
	batch, isBatch := request.(*api.BatchRequest)
	if !isBatch {
		return []operation{describe(request, key, answer)}
	}
	for i, o := range batch.Operations {
		own := answer // of a batch that was refused as a whole
		if i < len(answer.Results) {
			own = answer.Results[i]
		}
		operations = append(operations, describe(o.Request, key, own))
	}
	return operations
}

func describe(request api.Request, idempotencyKey string, answer result) (o operation) {
	var id api.Operation
	switch r := request.(type) {
	case api.KeyRequest:
		id = r.Operation()
		o.request, o.write = describeKey(id), id.Path != api.PathGet
		if get, ok := r.(*api.GetRequest); ok {
			o.request += when(get.WithTTL, " with TTL") + when(get.Consistency != "", " (%s)", get.Consistency)
		}
	case *api.TxnRequest:
		o.request, o.write, id.ClientID, id.RequestID = "txn", true, r.ClientID, r.RequestID
		for i, part := range r.Operations {
			o.parts += fmt.Sprintf("\n%13s %s", "+", describe(part.Request, "", result{}).request)
			if answer.Failed != nil && *answer.Failed == i {
				o.parts += " (this operation has failed)"
			}
		}
	case *api.ScanRequest:
		o.request = fmt.Sprintf("scan %q", r.Prefix) + when(r.After != "", " after %q", r.After) +
			when(r.At != 0, " at index %d", r.At) + when(r.Limit != 0, " limit %d", r.Limit) +
			when(r.KeysOnly, " keys only") + when(r.CountOnly, " count only") + when(r.WithTTL, " with TTL") +
			when(r.Consistency != "", " (%s)", r.Consistency)
		o.keysOnly = r.KeysOnly
	case *api.WatchRequest:
		if o.request = fmt.Sprintf("watch %q", r.Key); r.Prefix != nil {
			o.request = fmt.Sprintf("watch prefix %q", *r.Prefix) + when(r.Limit != 0, " limit %d", r.Limit)
		}
	case *api.SessionRequest:
		o.request = "open a session"
	case *api.SessionCloseRequest:
		o.request, answer.ClientID = fmt.Sprintf("close the session %q", string(r.ClientID)+r.IdempotencyKey), ""
	}
	o.identity = when(id.ClientID != "", ` ["ClientID":%q,"RequestID":%d]`, id.ClientID, id.RequestID) +
		when(o.write && idempotencyKey != "", " [%s: %s]", api.HeaderIdempotencyKey, idempotencyKey)
	return o.with(answer)
}

func describeKey(o api.Operation) string {
	text := fmt.Sprintf("%s %q", o.Path[1:], o.Key)
	switch {
	case o.Path == api.PathCAS:
		text += " " + quote(o.Value, o.Encoding) + when(o.ExpectAbsent, " if absent") +
			when(!o.ExpectAbsent, " if value %s", quote(o.CompareValue, o.Encoding))
	case o.Value != "", o.Path == api.PathPut, o.Path == api.PathAppend: // these two also show an empty value
		text += " " + quote(o.Value, o.Encoding)
	case o.Amount != 0, o.Path == api.PathAdd:
		text += fmt.Sprintf(" %+d", o.Amount)
	}
	if o.IfVersion != nil {
		text += fmt.Sprintf(" if version %d", *o.IfVersion)
	}
	if o.Min != nil {
		text += fmt.Sprintf(" min %d", *o.Min)
	}
	return text + when(o.TTLMillis != 0, " TTL %dms", o.TTLMillis)
}

// with returns o with its result.
func (o operation) with(r result) operation {
	o.result, o.ok = string(r.RespStatus), r.RespStatus == api.StatusOK
	o.sawKeys = o.ok || r.RespStatus == api.StatusConditionFailed
	switch {
	case r.RespStatus == "":
		o.result = noAnswer
	case !o.write:
	case r.Duplicate:
		o.result += ", not executed" + when(r.Outcome != api.OutcomeNotApplied, " again") + ` ("Duplicate":true)`
	case r.Outcome == api.OutcomeUnknown:
		o.result += ", outcome unknown"
	case o.ok:
		o.result, o.executed = "OK, executed", true
	case r.Outcome != "":
		o.result += ", not executed"
	}
	o.result += when(o.ok && r.Swapped != nil && !*r.Swapped, ", not swapped")
	if o.ok && r.KeyFound != nil {
		o.result += ", " + when(o.write, "was ") + when(!*r.KeyFound, "absent") + when(*r.KeyFound, "%s", quote(r.Value+r.PrevValue, r.Encoding))
	}
	o.result += when(r.Version+r.PresentVersion != 0, ", version %d", max(r.Version, r.PresentVersion)) +
		when(r.TTLMillis != 0, ", TTL %dms", r.TTLMillis) + when(r.ClientID != "", ", ClientID %q", r.ClientID) +
		when(o.ok, "%s", o.describeItems(r))
	return o
}

// describeItems returns the result of a scan or a watch, and "" for any other result.
func (o operation) describeItems(r result) string {
	if r.Count != nil {
		return fmt.Sprintf(", keys: %d", *r.Count)
	}
	text := when(r.Items != nil, ", keys: %d", len(r.Items))
	for _, item := range r.Items[:min(len(r.Items), shownItems)] {
		text += fmt.Sprintf(" %q", item.Key) + when(!o.keysOnly, "=%s", quote(item.Value, item.Encoding)) +
			when(item.TTLMillis != 0, " (TTL %dms)", item.TTLMillis)
	}
	return text + when(len(r.Items) > shownItems, " …") + when(r.Next != "", ", more on the next page")
}

// when formats a text if the condition holds, and otherwise returns "".
func when(condition bool, format string, args ...any) string {
	if !condition {
		return ""
	}
	return fmt.Sprintf(format, args...)
}

// quote returns a value in quotes. Of a long value it keeps both ends, because appends change only the end.
func quote(value string, encoding api.Encoding) string {
	if decoded, err := encoding.Decode(value); err == nil {
		value = decoded
	}
	if runes := []rune(value); len(runes) > shownRunes {
		return fmt.Sprintf("%q (%d bytes)", string(runes[:shownRunes/2])+"…"+string(runes[len(runes)-shownRunes/2:]), len(value))
	}
	if strings.Contains(value, `"`) && strconv.CanBackquote(value) {
		return "`" + value + "`"
	}
	return strconv.Quote(value)
}
