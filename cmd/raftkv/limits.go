package main

import (
	"context"
	"encoding/json/v2"
	"errors"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"raftkv/api"
	"raftkv/kvclient"
)

// A write that is too large is refused before it is sent or stored in the session file. A Go program that
// embeds the server can raise the limits. So if a write exceeds defaultLimits, the command asks the
// servers for their limits before it refuses the write.
var defaultLimits = api.Limits{}.WithDefaults()

// withinLimits calls the function check with the default limits. If that function reports that something
// is too large, withinLimits calls it again with the limits of the servers.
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
		if _, err := client.ClusterID(ctx); err != nil { // this call retries until a server answers
			return f.stillUnknown(a.failure(err))
		}
		views = survey(ctx, client, f.list(), surveyGrace)
	}
	for _, v := range views {
		reported := v.Status.Limits
		f.limits = api.Limits{
			KeyBytes:   max(f.limits.KeyBytes, reported.KeyBytes),
			ValueBytes: max(f.limits.ValueBytes, reported.ValueBytes),
			BodyBytes:  max(f.limits.BodyBytes, reported.BodyBytes),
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
			return tooLarge("the key is %d bytes long, and the limit is %d; use a shorter key", len(w.Key), l.KeyBytes)
		case value > l.ValueBytes:
			return tooLarge("the value is %d bytes long, and the limit is %d; split it", value, l.ValueBytes)
		}
		// The limit for the whole request applies too. In JSON a control character takes six bytes.
		if request, err := json.Marshal(w); err == nil && len(request) > l.BodyBytes {
			return tooLarge("the request is %d bytes as JSON, and the limit is %d; split it", len(request), l.BodyBytes)
		}
		return nil
	})
}
