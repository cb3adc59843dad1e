package kvservice

import (
	"context"
	"encoding/base64"
	"unicode/utf8"

	"raftkv/api"
)

const answersAreFull = "the responses waiting to be sent have reached this server's memory limit for responses"

// encodeRead calls read and encodes its answer, within the memory limit for answers. If the answer does
// not fit now, encodeRead drops it, waits for the memory, and calls read again. So a waiting request
// holds no values in memory.
func (s *KVService) encodeRead(ctx context.Context, r *request, e api.Encoding, read func() api.Response) answerBytes {
	for {
		response := read()
		n := valueBytes(response)
		if r.tryReserveRead(n) {
			api.EncodeValues(response, e)
			return encode(response)
		}
		if !r.becomeSlowRead() || !r.awaitRead(ctx, n) {
			return encode(s.readOverCapacity())
		}
	}
}

func (s *KVService) readOverCapacity() api.Response {
	return s.refuse(api.StatusBusy, answersAreFull+"; nothing was done; try again after a pause")
}

// valueBytes returns how many bytes the keys and values of an answer take in JSON.
func valueBytes(r api.Response) (n int) {
	switch r := r.(type) {
	case *api.GetResponse:
		return jsonBytes(r.Value)
	case *api.PutResponse:
		return jsonBytes(r.PrevValue)
	case *api.CASResponse:
		return jsonBytes(r.PrevValue)
	case *api.WatchResponse:
		return valueBytes(&api.ScanResponse{Items: r.Items})
	case *api.ScanResponse:
		for _, item := range r.Items {
			n += jsonBytes(item.Key) + jsonBytes(item.Value)
		}
	}
	return n
}

// jsonBytes returns about how many bytes a value takes in JSON. That can be much more than its length:
// a zero byte is escaped to six bytes.
func jsonBytes(value string) int {
	n := len(value)
	if !utf8.ValidString(value) {
		return base64.StdEncoding.EncodedLen(n)
	}
	for i := range len(value) {
		n += int(escapeBytes[value[i]])
	}
	return n
}

// escapeBytes has, for each byte, the number of extra bytes that its escape sequence takes in JSON.
var escapeBytes = func() (more [256]uint8) {
	for c := range ' ' {
		more[c] = uint8(len(`\u0000`) - 1)
	}
	for _, c := range "\"\\\b\f\n\r\t" {
		more[c] = 1
	}
	return more
}()

// answerOverCapacity returns the error that is sent instead of r, if r does not fit into the memory
// limit for answers. A read gets Busy. A write has already been executed, so it gets the outcome
// "unknown", and a retry with the same identity fetches its result.
func (s *KVService) answerOverCapacity(r api.Response) api.Response {
	switch r.(type) {
	case *api.GetResponse, *api.ScanResponse, *api.WatchResponse:
		return s.readOverCapacity()
	}
	return s.unknown(api.StatusTimeout, answersAreFull)
}
