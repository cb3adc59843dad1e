package kvservice

import (
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/valyala/fasthttp"

	"raftkv/api"
)

// admit reads the URL parameters and the body of a request, and takes one of the slots that limit the
// concurrent requests. If the request is malformed or over a limit, admit returns the refusal.
func (s *KVService) admit(out *fasthttp.RequestCtx, r *request) (refusal api.Response) {
	r.query = parseQuery(out.URI().QueryString())
	if out.IsPost() {
		if refusal := s.readPost(out, r); refusal != nil {
			return refusal
		}
	}
	if refusal := refuseMisplaced(out, r); refusal != nil {
		return refusal
	}
	if free := r.endpoint.pool(s.capacity); free != nil && !r.takeSlot(free) {
		what := "requests"
		if free == s.capacity.watches {
			what = "watches"
			out.SetConnectionClose() // otherwise refused watchers would keep the connections that writers need
		}
		return s.refuse(api.StatusBusy, fmt.Sprintf(
			"this server has reached its limit of %d %s; this attempt did nothing; try again after a pause", cap(free), what))
	}
	return nil
}

// readPost reads the body of a request, and the headers that belong to it.
func (s *KVService) readPost(out *fasthttp.RequestCtx, r *request) (refusal api.Response) {
	header := &out.Request.Header
	// A form on another website can send text/plain without the user's consent, but not
	// application/json.
	if !isJSON(string(header.ContentType())) {
		return api.Refuse(api.StatusUnsupportedMedia,
			`Content-Type must be application/json; with curl, send the body with --json, or --json '{}' if the request has no fields`)
	}
	var keys []string
	for _, key := range header.PeekAll(api.HeaderIdempotencyKey) {
		keys = append(keys, string(key))
	}
	var err error
	if r.key, err = api.ParseLongIdempotencyKey(keys); err != nil {
		return refusalOf(err)
	}
	announced := max(header.ContentLength(), -1)
	var body []byte
	if in := out.RequestBodyStream(); in != nil && announced <= s.limits.BodyBytes {
		if announced < 0 { // with a Content-Length, the stream ends by itself
			in = io.LimitReader(in, int64(s.limits.BodyBytes)+1)
		}
		body, err = r.readBody(in, announced)
	}
	switch {
	case max(announced, len(body)) > s.limits.BodyBytes:
		return s.bodyTooLarge()
	case errors.Is(err, errOverCapacity):
		return s.refuse(api.StatusBusy,
			"the requests in flight have reached this server's memory limit for request bodies; this attempt did nothing; try again after a pause")
	case err != nil:
		out.SetConnectionClose() // the rest of the body must not be taken for a request
		return refuseDamaged("the body was cut off or arrived too slowly")
	}
	r.body = body
	return nil
}

// refuseDamaged refuses one copy of a request because of how it has arrived.
func refuseDamaged(why string) api.Response {
	refusal := api.Refuse(api.StatusBadRequest, why)
	refusal.Damaged = true
	return refusal
}

func (s *KVService) bodyTooLarge() api.Response {
	return api.Refuse(api.StatusTooLarge, fmt.Sprintf("the body is larger than %d bytes", s.limits.BodyBytes))
}

// answerExpect answers a client that asks with "Expect: 100-continue" whether it should send its
// body. After a refusal, fasthttp closes the connection.
func (s *KVService) answerExpect(out *fasthttp.RequestCtx) (code int) {
	// fasthttp writes "100 Continue" under the deadline of the connection's last answer, which can be over.
	_ = out.Conn().SetWriteDeadline(time.Now().Add(s.answerTime)) // if the connection is broken, the write fails too
	if out.Request.Header.ContentLength() <= s.limits.BodyBytes {
		return fasthttp.StatusContinue
	}
	writeJSON(out, encode(s.bodyTooLarge()))
	return out.Response.StatusCode()
}

var errOverCapacity = errors.New("over capacity")

// readBody reads a body, and reserves memory for it step by step as its bytes arrive. So a client that
// announces a large body and sends little of it cannot block other clients. The parameter announced is
// the Content-Length, or -1 if there is none. The error is errOverCapacity, or an error from reading
// body.
func (r *reservation) readBody(body io.Reader, announced int) ([]byte, error) {
	size := 512
	if announced >= 0 {
		size = min(announced+1, smallBytes) // one spare byte, so that Read can report EOF
	}
	read := make([]byte, 0, size)
	for {
		n, err := body.Read(read[len(read):cap(read)])
		read = read[:len(read)+n]
		if err == io.EOF && len(read) < announced {
			err = io.ErrUnexpectedEOF // the client has gone
		}
		if err == io.EOF {
			return read, nil
		}
		if err != nil {
			return nil, err
		}
		if len(read) < cap(read) {
			continue
		}
		size = 2 * cap(read)
		if announced >= 0 {
			size = min(size, max(announced, len(read))+1)
		}
		if !r.reserveBody(size) {
			return nil, errOverCapacity
		}
		read = append(make([]byte, 0, size), read...)
	}
}
