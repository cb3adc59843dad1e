package demo

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/cmd/raftkv/page"
	"raftkv/kvservice/kvtest"
	"raftkv/kvservice/store"
)

// visit returns a function that sends a wish of a tab to a new cluster, and returns the last answer.
func visit(t *testing.T) (*visitor, func(tab string, w wish) string) {
	t.Helper()
	var endpoints []string
	for _, e := range kvtest.Start(t).Addrs() {
		endpoints = append(endpoints, "http://"+strings.TrimPrefix(e, "http://"))
	}
	v := newVisitor(endpoints, nil)
	return v, func(tab string, w wish) string {
		attempts, err := v.ask(t.Context(), v.tab(tab), w)
		require.NoError(t, err)
		return attempts[len(attempts)-1].Answer
	}
}

func TestEachTabRepeatsItsOwnRequest(t *testing.T) {
	t.Parallel()
	v, ask := visit(t)
	first := ask("a", wish{Path: api.PathAppend, Key: "k", Value: "a"})
	_, err := v.ask(t.Context(), v.tab("b"), wish{Again: true})
	require.ErrorContains(t, err, "no request yet")
	ask("b", wish{Path: api.PathAppend, Key: "k", Value: "b"})
	again := ask("a", wish{Again: true})
	require.Equal(t, first, strings.Replace(again, `,"Duplicate":true`, "", 1))
	require.NotEqual(t, first, again)
	require.Contains(t, ask("a", wish{Path: api.PathGet, Key: "k"}), `"Value":"ab"`)
}

// Otherwise the retries before and after a crash would look the same.
func TestTheSentenceAboutADuplicateNamesTheServer(t *testing.T) {
	r := newRecording(t)
	v := newVisitor(nil, r.recorder)
	tab := v.tab("a")
	require.NoError(t, tab.begin(wish{Path: api.PathAppend, Key: "k", Value: "a"}))
	for server, status := range map[int]api.Status{2: api.StatusOK, 3: api.StatusDuplicateRequest} {
		call := page.Call{Server: server, Attempts: 1}
		v.note(call, "a")
		v.end(call, tab, answer{RespStatus: status, Duplicate: status == api.StatusOK}, true)
		_, texts, _ := r.told(60_000)
		require.Contains(t, texts, fmt.Sprintf("Server %d answers that the store has already seen request 1 and has not executed it again.", server))
	}
}

func TestFirstWriteThatReachesNoLog(t *testing.T) {
	t.Parallel()
	_, ask := visit(t)
	require.Contains(t, ask("a", wish{Path: api.PathPut, Key: strings.Repeat("k", 2000)}), "not_applied")
	require.Contains(t, ask("a", wish{Path: api.PathAppend, Key: "k", Value: "a"}), `"OK"`)
	require.Contains(t, ask("a", wish{Path: api.PathGet, Key: "k"}), `"Value":"a"`)
}

func TestTransferLockAndWatchOfThePage(t *testing.T) {
	t.Parallel()
	v, ask := visit(t)
	transfer := wish{Path: wishTransfer, Key: "ann", To: "bob", Value: "7"}
	ask("a", wish{Path: api.PathAdd, Key: "ann", Value: "10"})
	require.Contains(t, ask("a", transfer), `"OK"`)
	require.Contains(t, ask("a", transfer), "ConditionFailed")
	watched := httptest.NewRecorder()
	v.serveWatch(watched, httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/", strings.NewReader(`{"Key":"bob"}`)))
	require.Contains(t, watched.Body.String(), `\"Value\":\"7\"`)

	lock, guarded := wish{Path: wishLock, Key: "door"}, wish{Path: wishGuarded, Key: "room", Value: "mine"}
	require.Contains(t, ask("a", lock), `"OK"`)
	require.Contains(t, ask("b", lock), "ConditionFailed")
	require.Contains(t, ask("a", guarded), `"OK"`)
	require.Contains(t, ask("a", wish{Path: wishUnlock}), `"OK"`)
	require.Contains(t, ask("b", lock), `"OK"`)
	require.Contains(t, ask("a", guarded), "ConditionFailed")
}

func TestEntriesAsThePageShowsThem(t *testing.T) {
	for id, want := range map[api.ClientID]string{
		"me": "request 1 of me", "cafe-1234": "request 1 of cafe-1234", "you-0a1f": "request 1", "tab2-ffff": "request 1 of tab 2",
	} {
		require.Equal(t, want, showRequest(id, 1))
	}
	transfer := []store.Command{{Kind: store.KindAdd, Key: "ann", Amount: -7}, {Kind: store.KindAdd, Key: "bob", Amount: 7}}
	require.Equal(t, "take 7 from ann, add 7 to bob", showCommand(store.Command{Kind: store.KindTxn, Operations: transfer}))
}
