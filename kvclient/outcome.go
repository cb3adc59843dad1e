package kvclient

import (
	"fmt"

	"raftkv/api"
	"raftkv/kvclient/retry"
)

// verdict says how a write has ended. The client decides by outcome and refusal. It never searches
// err, which is for the caller and can wrap any cause of the caller's context.
type verdict struct {
	outcome api.Outcome       // of all attempts together
	refusal api.ErrorResponse // the final answer if it has no result; otherwise zero

	result WriteResult
	err    error
}

// notSent returns the verdict of a write that the client has not sent.
func notSent(err error) verdict { return verdict{outcome: api.OutcomeNotApplied, err: err} }

// mustSendAnew reports whether the write must be sent once more in a new session.
func (v verdict) mustSendAnew() bool { return retry.SendAnew(v.refusal.RespStatus, v.outcome) }

// conclude returns the verdict of a write. answer is its final answer, or nil if there is none. err is
// nil if the answer has a result or is api.StatusDuplicateRequest.
func (w Write) conclude(id Identity, answer api.Response, err error, known *retry.Known) verdict {
	head := headOf(answer)
	if head.RespStatus == api.StatusOK {
		result := resultOf(answer)
		if w.DiscardPrevValue {
			result.PrevValue = ""
		}
		return verdict{outcome: api.OutcomeApplied, result: result}
	}
	if (id.ClientID != "" || w.IdempotencyKey != "") && isRecorded(answer) {
		known.Recorded()
	}
	v := verdict{outcome: known.Outcome(), refusal: head}
	if head.RespStatus == api.StatusDuplicateRequest { // the recorded outcome holds for all attempts
		v.outcome, err = head.Outcome, errorOf(answer)
	} else if v.outcome == api.OutcomeNotApplied && w.IdempotencyKey != "" && !coversEarlierCalls(answer) {
		v.outcome, err = api.OutcomeUnknown, earlierCall(err)
	}
	switch {
	case v.outcome == api.OutcomeUnknown:
		v.err = w.unknown(id, err)
	case v.outcome == api.OutcomeApplied:
		v.err = fmt.Errorf("kvclient: %s applied: %w", w.Op, err)
	case head.RespStatus == api.StatusDiskFull && w.IdempotencyKey != "":
		v.err = fmt.Errorf("kvclient: %s not applied so far: %w; if an earlier call with this Idempotency-Key "+
			"had an unknown outcome, that call can still be applied, so retry only with the same key", w.Op, err)
	default:
		v.err = fmt.Errorf("kvclient: %s not applied: %w", w.Op, err)
	}
	return v
}

// headOf returns the fields that all answers share. They are zero if answer is nil.
func headOf(answer api.Response) api.ErrorResponse {
	if answer == nil {
		return api.ErrorResponse{}
	}
	return answer.Head()
}

// isRecorded reports whether a refusal comes from the execution of a write. The store records such a
// refusal under the write's identity. A BadRequest or TooLarge can also come from the checks before the log,
// so it is known to be recorded only once the store repeats it.
func isRecorded(answer api.Response) bool {
	txn, isTxn := answer.(*api.TxnResponse)
	head := headOf(answer)
	return isTxn && txn.Failed != nil || head.RespStatus == api.StatusConditionFailed ||
		head.Duplicate && head.Outcome == api.OutcomeNotApplied
}

// coversEarlierCalls reports whether a refusal also shows that no earlier call with the same
// Idempotency-Key has applied the write. Such a call can have come from any program.
func coversEarlierCalls(answer api.Response) bool {
	if isRecorded(answer) {
		return true
	}
	switch head := headOf(answer); head.RespStatus {
	case api.StatusRequestMismatch, api.StatusDiskFull:
		return true // the leader has asked the session table
	case api.StatusBadRequest, api.StatusTooLarge:
		return !head.Damaged // each copy with this content gets the answer
	default:
		return false
	}
}

// earlierCall explains why a write is unknown although no attempt of this call was applied.
func earlierCall(err error) error {
	return fmt.Errorf("this call did nothing, but an earlier call with the same key may have been applied: %w", err)
}

func (w Write) unknown(id Identity, err error) error {
	return &UnknownError{
		ClientID: id.ClientID, RequestID: id.RequestID, AckedThrough: id.AckedThrough,
		IdempotencyKey: w.IdempotencyKey, Write: w, Err: err,
	}
}
