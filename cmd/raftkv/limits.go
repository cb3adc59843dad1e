package main

import (
	"context"
	"errors"
	"unicode/utf8"

	"github.com/go-json-experiment/json"
	"github.com/spf13/cobra"

	"raftkv/api"
	"raftkv/kvclient"
)

// What is too large is refused before it is sent or remembered. Only a write above the default
// limits makes the command ask for the limits of the servers: a Go program can have raised them.
var defaultLimits = api.Limits{}.WithDefaults()

// untoldLimits stand for those of an older server, which does not tell them and must judge itself.
var untoldLimits = api.Limits{KeyBytes: 1 << 30, ValueBytes: 1 << 30, BodyBytes: 1 << 30}

// withinLimits calls check with the default limits. If check finds something too large, it is
// called again with the limits of the servers.
func (f *clientFlags) withinLimits(cmd *cobra.Command, check func(api.Limits) error) error {
	err := check(defaultLimits)
	if large, ok := errors.AsType[*failure](err); !ok || !large.tooLarge {
		return err
	}
	if f.limits == (api.Limits{}) {
		if err := f.askForLimits(cmd); err != nil {
			return err
		}
	}
	return check(f.limits)
}

// askForLimits sets f.limits to the highest limits of the servers that answer.
func (f *clientFlags) askForLimits(cmd *cobra.Command) error {
	f.noticeKey(cmd)
	a := action{failed: "nothing was sent: the write is larger than the default limits, and no server has reported its own limits"}
	client, err := f.connect(cmd.Context(), cmd.ErrOrStderr(), a)
	if err != nil {
		return err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(cmd.Context(), f.timeout)
	defer cancel()
	var views []nodeView
	for len(views) == 0 {
		if _, err := client.ClusterID(ctx); err != nil { // it waits for a server
			return f.stillOpen(a.failure(err))
		}
		views = survey(ctx, client, f.list(), surveyGrace)
	}
	for _, v := range views {
		told := v.Status.Limits
		if told == (api.Limits{}) {
			told = untoldLimits
		}
		f.limits = api.Limits{
			KeyBytes:   max(f.limits.KeyBytes, told.KeyBytes),
			ValueBytes: max(f.limits.ValueBytes, told.ValueBytes),
			BodyBytes:  max(f.limits.BodyBytes, told.BodyBytes),
		}
	}
	return nil
}

func tooLarge(format string, args ...any) *failure {
	failed := refused("nothing was sent: "+format, args...)
	failed.tooLarge = true
	return failed
}

// checkWrite refuses a write that the session file cannot store, or that no server accepts.
func (f *clientFlags) checkWrite(cmd *cobra.Command, w kvclient.Write) error {
	switch {
	case w.Op == kvclient.OpTxn: // parseTxn has checked its operations
	case w.Key == "":
		return refused("the key is empty; use at least one character")
	case !utf8.ValidString(w.Key):
		return refused("the key %q is not valid UTF-8; encode it, for example as base64", w.Key)
	}
	return f.withinLimits(cmd, func(l api.Limits) error {
		switch value := max(len(w.Value), len(w.CompareValue)); {
		case len(w.Key) > l.KeyBytes:
			return tooLarge("the key has %d bytes, and the limit is %d; use a shorter key", len(w.Key), l.KeyBytes)
		case value > l.ValueBytes:
			return tooLarge("the value has %d bytes, and the limit is %d; split it", value, l.ValueBytes)
		}
		// This is about the request. In JSON a control character takes six bytes.
		if request, err := json.Marshal(w); err == nil && len(request) > l.BodyBytes {
			return tooLarge("as JSON the request has %d bytes, and the limit is %d; split it", len(request), l.BodyBytes)
		}
		return nil
	})
}
