package main

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/api"
)

// The leader adds the learner, and refuses the next change.
func TestMemberCommandThatStopsHalfway(t *testing.T) {
	t.Parallel()
	for _, args := range []string{"member add 2=127.0.0.1:2", "member replace 1=2@127.0.0.1:2"} {
		for status, codes := range map[api.Status]struct{ http, withoutAChange int }{
			api.StatusConfigurationChanged: {http.StatusConflict, api.ExitNotSwapped},
			api.StatusBadRequest:           {http.StatusBadRequest, api.ExitRefused},
			api.StatusDiskFull:             {http.StatusInsufficientStorage, api.ExitUnavailable},
		} {
			g := newGate(t, startNode(t).HTTPAddr())
			var added atomic.Bool
			g.set(func(w http.ResponseWriter, r request, forward func() (int, []byte)) {
				if r.method != http.MethodPost || r.path != api.PathAdminMembers || !added.Swap(true) {
					pass(w, forward)
					return
				}
				w.WriteHeader(codes.http)
				fmt.Fprintf(w, `{"RespStatus":"%v","Outcome":"not_applied","Error":"the reason"}`, status)
			})
			s := newShell(t, g.URL)
			got := s.run(strings.Fields(args + " -w json")...)
			require.Equal(t, api.ExitUnknown, got.code, got.stderr)
			require.Contains(t, got.stderr, "only the first step completed (voters 1, learners 2)")
			require.NotContains(t, got.stderr, "nothing was changed")
			require.NotContains(t, got.stdout, api.OutcomeNotApplied)

			again := s.run(strings.Fields(args)...)
			require.Equal(t, codes.withoutAChange, again.code, again.stderr)
			require.Contains(t, again.stderr, "nothing was changed")
		}
	}
}
