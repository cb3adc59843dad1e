package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"unicode/utf8"

	"raftkv/api"
	"raftkv/kvclient"
)

// written is the result of a write that was applied.
type written struct {
	kvclient.WriteResult
	resultLost bool // the result is lost; only Duplicate is valid
}

// writtenOrNot returns the result of a write, or the failure for the user.
func writtenOrNot(w kvclient.Write, result kvclient.WriteResult, err error) (written, error) {
	switch {
	case !errors.Is(err, kvclient.ErrDuplicate):
		return written{WriteResult: result}, writeFailure(w, err)
	case w.Op == kvclient.OpCAS:
		return written{}, unknown("%s was applied by an earlier attempt, but the result is lost; "+
			"read the key to see whether it swapped", describe(w))
	}
	return written{WriteResult: kvclient.WriteResult{Duplicate: true}, resultLost: true}, nil
}

// write carries out one write. Its Idempotency-Key protects it against doubling, or else the
// session file.
func (f *clientFlags) write(ctx context.Context, stderr io.Writer, w kvclient.Write) (written, error) {
	if err := f.check(); err != nil {
		return written{}, err
	}
	if err := checkWrite(w); err != nil {
		return written{}, err
	}
	result, err := f.writeProtected(ctx, stderr, w)
	return writtenOrNot(w, result, err)
}

func (f *clientFlags) writeProtected(ctx context.Context, stderr io.Writer, w kvclient.Write) (kvclient.WriteResult, error) {
	if w.IdempotencyKey != "" || f.session == noSessionFile {
		return f.writeWithoutSession(ctx, stderr, w)
	}
	// Hold the lock until the call has ended: the file has room for only one pending write.
	file, err := openSessionFile(ctx, f.session, f.timeout)
	if err != nil {
		return kvclient.WriteResult{}, err
	}
	defer file.close()
	client, ctx, done, err := f.connect(ctx, stderr)
	if err != nil {
		return kvclient.WriteResult{}, err
	}
	defer done()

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
		fmt.Fprintf(stderr, "raftkv: warning: gave up the earlier %s, whose outcome was unknown: "+
			"either it was applied before, or it never will be\n", describe(*s.Pending))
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

// checkWrite refuses a write that the session file cannot store.
func checkWrite(w kvclient.Write) error {
	switch {
	case w.Key == "":
		return refused("the key is empty; use at least one character")
	case !utf8.ValidString(w.Key):
		return refused("the key %q is not valid UTF-8; encode it, for example as base64", w.Key)
	}
	return nil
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
			"use another with --session", err)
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

func (f *clientFlags) writeWithoutSession(ctx context.Context, stderr io.Writer, w kvclient.Write) (kvclient.WriteResult, error) {
	client, ctx, done, err := f.connect(ctx, stderr)
	if err != nil {
		return kvclient.WriteResult{}, err
	}
	defer done()
	if w.IdempotencyKey == "" {
		fmt.Fprintln(stderr, "raftkv: warning: --session none is unprotected: "+
			"if the answer is lost, you cannot find out whether the write was applied")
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

// writeFailure returns the failure for the user, and nil for nil.
func writeFailure(w kvclient.Write, err error) error {
	var ready *failure
	var open *kvclient.UnknownError
	var status *kvclient.StatusError
	switch {
	case err == nil:
		return nil
	case errors.As(err, &ready):
		return ready
	case errors.As(err, &open) && open.IdempotencyKey != "":
		return unknown("unknown whether %s was applied (%s); to find out, repeat the command with the same "+
			"--idempotency-key", describe(w), reason(open.Err))
	case errors.As(err, &open) && open.ClientID == "":
		return unknown("unknown whether %s was applied (%s); read the key before you repeat the command",
			describe(w), reason(open.Err))
	case errors.As(err, &open):
		return unknown("unknown whether %s was applied (%s); run `raftkv session resume` to find out; "+
			"the next write gives it up", describe(w), reason(open.Err))
	case errors.As(err, &status) && status.Status == api.StatusConditionFailed:
		return &failure{api.ExitNotSwapped, fmt.Sprintf("%s was not applied: %s; read the key and decide "+
			"again", describe(w), status.Message)}
	case errors.As(err, &status) && status.Status == api.StatusDiskFull:
		return unavailable("%s was not applied: %s", describe(w), status.Message)
	case errors.As(err, &status) && status.Status == api.StatusDuplicateRequest:
		return refused("%s was not applied: an earlier attempt was refused, and the reason is lost; "+
			"read the key and decide again", describe(w))
	case errors.As(err, &status) && isInvalid(status):
		return refused("%s was not applied: %v", describe(w), status)
	}
	return unavailable("%s was not applied (%s); try again later (`raftkv status` shows the servers)",
		describe(w), reason(err))
}

// isInvalid reports that the request itself is invalid, so a retry is useless.
func isInvalid(status *kvclient.StatusError) bool {
	return api.ExitCode(api.Refuse(status.Status, "")) == api.ExitRefused
}

// reason returns a short explanation of an error.
func reason(err error) string {
	var gaveUp *kvclient.GaveUpError
	if !errors.As(err, &gaveUp) {
		return err.Error()
	}
	text := "no result in time"
	if errors.Is(gaveUp.Cause, context.Canceled) {
		text = "interrupted"
	}
	if gaveUp.Last != nil {
		text += "; last attempt: " + gaveUp.Last.Error()
	}
	if errors.Is(gaveUp.Last, io.EOF) {
		text += "; if the server has certificates, use --certs"
	}
	return text
}

// describe returns the operation and the key of a write, without its value.
func describe(w kvclient.Write) string {
	return fmt.Sprintf("%s %q", w.Op, w.Key)
}
