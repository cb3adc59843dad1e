package main

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"raftkv/api"
	"raftkv/kvclient"
)

// written is the result of a write that was applied.
type written struct {
	write kvclient.Write
	kvclient.WriteResult
	resultLost bool // the result is lost; only Duplicate is valid
}

// writtenOrNot returns the result of a write, or its error.
func writtenOrNot(w kvclient.Write, result kvclient.WriteResult, err error) (written, error) {
	switch {
	case err == nil:
		return written{write: w, WriteResult: result}, nil
	case !errors.Is(err, kvclient.ErrDuplicate):
		return written{}, writeFailure(w, err)
	case w.Op == kvclient.OpCAS:
		return written{}, unknown("%s was applied by an earlier attempt, but the result is lost; "+
			"read the key to see whether the swap took place", describe(w))
	}
	return written{write: w, WriteResult: kvclient.WriteResult{Duplicate: true}, resultLost: true}, nil
}

// write executes one write and prints its result. Its Idempotency-Key protects it against doubling,
// or else the session file.
func (f *clientFlags) write(cmd *cobra.Command, w kvclient.Write, e api.Encoding) error {
	f.noticeKey(cmd)
	if err := f.checkWrite(cmd, w); err != nil {
		return f.explain(cmd, err)
	}
	f.useLocalSessionFile(cmd)
	return call(f, cmd, action{inSteps: true}, func(ctx context.Context, client *kvclient.KVClient) (written, error) {
		result, err := f.writeProtected(ctx, cmd.ErrOrStderr(), client, w)
		return writtenOrNot(w, result, err)
	}, func(out io.Writer, r written) error {
		if w.Op == kvclient.OpDelete && !r.resultLost {
			explainWildcard(cmd, w.Key, r.KeyFound, "delete --prefix")
		}
		return f.printWrite(out, r, e)
	})
}

// noticeKey notes that a command with an Idempotency-Key can be a repetition.
func (f *clientFlags) noticeKey(cmd *cobra.Command) {
	if cmd.Flags().Changed(idempotencyKeyFlag) {
		f.repeats = "an earlier write with this --idempotency-key"
	}
}

func (f *clientFlags) writeProtected(ctx context.Context, stderr io.Writer, client *kvclient.KVClient, w kvclient.Write) (kvclient.WriteResult, error) {
	if w.IdempotencyKey != "" || f.session == noSessionFile {
		return f.writeWithoutSession(ctx, stderr, client, w)
	}
	// Hold the lock until the call has ended: the file has room for only one pending write.
	file, err := openSessionFile(ctx, f.session, f.timeout)
	if err != nil {
		return kvclient.WriteResult{}, err
	}
	defer file.close()
	ctx, cancel := context.WithTimeout(ctx, f.timeout)
	defer cancel()

	cluster, err := client.ClusterID(ctx)
	if err != nil {
		return kvclient.WriteResult{}, notSent(w, err)
	}
	s := file.sections[cluster]
	if s != nil && s.Pending != nil {
		// Do not send the earlier write again, because it could undo a newer one. When its session
		// is closed, the cluster refuses every late copy of it.
		if err := client.CloseSession(ctx, s.ClientID); err != nil {
			return kvclient.WriteResult{}, notSent(w, err)
		}
		fmt.Fprintf(stderr, "raftkv: warning: abandoned the earlier %s, whose outcome was unknown: "+
			"either it has already been applied, or it never will be\n", describe(*s.Pending))
		s = nil
	}
	if s == nil {
		id, err := client.Register(ctx)
		if err != nil {
			return kvclient.WriteResult{}, notSent(w, err)
		}
		s = &section{ClientID: id}
	}
	result, err := file.send(ctx, stderr, client, cluster, s, w)
	if sessionExpired(err) {
		// The session has expired, or this is a new cluster with the same id. No attempt was
		// applied, so the write can be sent under a new identity. This happens only once: a
		// cluster that loses all sessions must not get endless requests.
		id, regErr := client.Register(ctx)
		if regErr != nil {
			return kvclient.WriteResult{}, notSent(w, regErr)
		}
		result, err = file.send(ctx, stderr, client, cluster, &section{ClientID: id}, w)
	}
	return result, err
}

// send saves the write with the next number in the session file, sends it, and removes it from
// the file when the outcome is known.
func (f *sessionFile) send(
	ctx context.Context, stderr io.Writer, client *kvclient.KVClient, cluster string, s *section, w kvclient.Write,
) (kvclient.WriteResult, error) {
	s.LastRequestID++
	s.Pending = &w
	f.sections[cluster] = s
	// Save first: after a crash the next command must know the number and the pending write.
	if err := f.save(); err != nil {
		return kvclient.WriteResult{}, refused("nothing was sent: cannot write the session file: %v; "+
			"choose another file with --session", err)
	}
	result, err := client.Send(ctx, s.identity(), w)
	f.settle(stderr, cluster, err)
	return result, err
}

// settle removes the pending write of cluster, unless err says that its outcome is unknown.
func (f *sessionFile) settle(stderr io.Writer, cluster string, err error) {
	var open *kvclient.UnknownError
	if errors.As(err, &open) {
		return
	}
	f.sections[cluster].Pending = nil
	if err := f.save(); err != nil {
		// The write has ended, so this is only a warning. `session resume` will return the same
		// answer.
		fmt.Fprintf(stderr, "raftkv: warning: cannot write the session file: %s; "+
			"make it writable and run `raftkv session resume`\n", oneLine(err.Error()))
	}
}

func (f *clientFlags) writeWithoutSession(ctx context.Context, stderr io.Writer, client *kvclient.KVClient, w kvclient.Write) (kvclient.WriteResult, error) {
	ctx, cancel := context.WithTimeout(ctx, f.timeout)
	defer cancel()
	if w.IdempotencyKey == "" {
		fmt.Fprintln(stderr, "raftkv: warning: --session none disables deduplication: "+
			"if the response is lost, you cannot find out whether the write was applied")
	}
	return client.Send(ctx, kvclient.Identity{}, w)
}

// sessionExpired reports whether the write was never applied because its session is unknown to
// the cluster.
func sessionExpired(err error) bool {
	var open *kvclient.UnknownError
	var status *kvclient.StatusError
	return !errors.As(err, &open) && errors.As(err, &status) && status.Status == api.StatusSessionExpired
}

// notSent returns the failure of a write that was never sent.
func notSent(w kvclient.Write, err error) error {
	return unavailable("%s was not sent (%s); check --endpoints and the servers (`raftkv status`)",
		describe(w), reason(err))
}

// writeFailure returns the failure of a write for the user.
func writeFailure(w kvclient.Write, err error) *failure {
	a := action{failed: describe(w) + " was not applied"}
	var operation *int
	if txn, ok := errors.AsType[*kvclient.TxnError](err); ok && w.Txn != nil && txn.Failed >= 0 && txn.Failed < len(w.Txn.Operations) {
		operation = &txn.Failed
		a.failed += fmt.Sprintf(": operation %d, %s", txn.Failed, describe(w.Txn.Operations[txn.Failed]))
	}
	a.unknown = func(open *kvclient.UnknownError) *failure {
		next := "run `raftkv session resume` to find out; the next write that uses the session file abandons this one, " +
			"but import, delete --prefix, lock and --idempotency-key do not use it"
		switch {
		case open.IdempotencyKey != "":
			next = "to find out, repeat the command with the same --idempotency-key"
		case open.ClientID == "":
			next = "read the key before you repeat the command, but note that this write can still arrive later"
		}
		return unknown("unknown whether %s was applied (%s); %s", describe(w), reason(open.Err), next)
	}
	a.refusal = func(status *kvclient.StatusError) *failure {
		if status.Duplicate {
			return repeatedRefusal(w, a.failed, status)
		}
		switch status.Status {
		case api.StatusConditionFailed:
			return &failure{code: api.ExitNotSwapped, text: fmt.Sprintf("%s: %s; read the key before you retry", a.failed, status.Message)}
		case api.StatusDiskFull:
			if w.IdempotencyKey != "" { // a full store cannot record its refusal
				return unavailable("%s: %s; if an earlier command with this --idempotency-key had an unknown outcome, "+
					"that command can still be applied, so retry only with the same key", a.failed, status.Message)
			}
			return unavailable("%s: %s", a.failed, status.Message)
		}
		return nil
	}
	failed := a.failure(err)
	failed.operation = operation
	return failed
}

// repeatedRefusal returns the failure of a write whose refusal the store has recorded earlier.
func repeatedRefusal(w kvclient.Write, failed string, status *kvclient.StatusError) *failure {
	why := "the reason was: " + status.Message
	if status.Status == api.StatusDuplicateRequest {
		why = "the reason was not kept"
	}
	code := api.ExitRefused
	if status.Status == api.StatusConditionFailed {
		code = api.ExitNotSwapped
	}
	text := fmt.Sprintf("%s: an earlier attempt was refused, and %s; %s", failed, why, afterRepeatedRefusal(w))
	return &failure{code: code, text: text, duplicate: true}
}

// afterRepeatedRefusal returns the next step for the user.
func afterRepeatedRefusal(w kvclient.Write) string {
	if w.IdempotencyKey != "" {
		return "to try again, use a new --idempotency-key"
	}
	return "read the key before you retry"
}

// notSwappedFailure returns the failure of a CAS whose comparison has failed.
func notSwappedFailure(r written) *failure {
	is, was := "is absent", "was absent"
	switch {
	case r.write.ExpectAbsent:
		is, was = "already exists", "already existed"
	case r.KeyFound:
		is, was = "holds a different value", "held a different value"
	}
	text := fmt.Sprintf("not swapped: %q %s; read the key before you retry", r.write.Key, is)
	if r.Duplicate {
		text = fmt.Sprintf("not swapped: %q %s on an earlier attempt; %s", r.write.Key, was, afterRepeatedRefusal(r.write))
	}
	return &failure{code: api.ExitNotSwapped, text: text}
}

// describe returns the operation and the key of a write, without its value.
func describe(w kvclient.Write) string {
	if w.Txn != nil {
		return "txn of " + counted(len(w.Txn.Operations), "operation")
	}
	return fmt.Sprintf("%s %q", w.Op, w.Key)
}
