package kvservice

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"raftkv/api"
	"raftkv/kvservice/replica"
	"raftkv/kvservice/store"
	"raftkv/once"
)

// How many sessions an answer lists.
const (
	defaultListed = 20
	maxListed     = 10_000
)

// listSessions lists the sessions with the most places, as this server knows them.
func (s *KVService) listSessions(_ context.Context, r *request) answerBytes {
	limit := defaultListed
	if text := r.query.Get("limit"); text != "" {
		var err error
		if limit, err = strconv.Atoi(text); err != nil || limit < 1 || limit > maxListed {
			return encode(api.Refuse(api.StatusBadRequest, fmt.Sprintf("?limit= must be a number from 1 to %d", maxListed)))
		}
	}
	kind := r.query.Get("kind")
	if kind != "" && !slices.ContainsFunc(sessionKinds[:], func(k once.Kind) bool { return k.String() == kind }) {
		return encode(api.Refuse(api.StatusBadRequest, "?kind= must be issued, chosen or key"))
	}
	s.mu.Lock()
	state := s.replica.Store().Clone() // to sort a large table takes long
	s.mu.Unlock()
	return encode(sessionsResponse(state, kind, limit))
}

var sessionKinds = [...]once.Kind{once.Issued, once.Chosen, once.Key}

func sessionsResponse(state *store.Store, kind string, limit int) *api.SessionsResponse {
	table := state.Sessions()
	settings, _ := state.Settings()
	r := &api.SessionsResponse{
		RespStatus: api.StatusOK, Outcome: api.OutcomeApplied,
		Places: settings.Places, RetentionMillis: settings.RetentionMillis, ResultBytes: table.ResultBytes(),
	}
	for i, usage := range []*api.SessionUsage{&r.Issued, &r.Chosen, &r.Keys} {
		*usage = api.SessionUsage(table.Usage(sessionKinds[i]))
	}
	var all []once.Info
	table.Visit(func(s *once.Session[store.Result]) bool {
		if info := s.Info(); kind == "" || info.Kind.String() == kind {
			all = append(all, info)
		}
		return true
	})
	slices.SortStableFunc(all, func(a, b once.Info) int {
		return cmp.Or(cmp.Compare(b.Places, a.Places), cmp.Compare(a.LastUse, b.LastUse))
	})
	for _, info := range all[:min(limit, len(all))] {
		listed := api.SessionInfo{
			Places: info.Places, ResultBytes: info.ResultBytes, UnusedSeconds: uint64(table.Now()-info.LastUse) / 1000,
		}
		if info.Kind == once.Key {
			listed.IdempotencyKey = strings.TrimPrefix(info.ID, string(store.NewKeyID("")))
		} else {
			listed.ClientID = api.ClientID(info.ID)
		}
		r.Sessions = append(r.Sessions, listed)
	}
	return r
}

// raiseLimits raises limits of the session table.
func (s *KVService) raiseLimits(ctx context.Context, r *request, q *api.LimitsRequest) answerBytes {
	command := store.Command{Kind: store.KindRaiseLimits, Settings: store.Settings{Places: q.Places, RetentionMillis: q.RetentionMillis}}
	return encode(s.propose(ctx, r.id, &command, func(a *replica.Answer) api.Response {
		if a.Applied.Result.Status != api.StatusOK {
			return command.Response(a.Applied.Result)
		}
		var now store.Settings
		s.locked(func() { now, _ = s.replica.Store().Settings() })
		return &api.LimitsResponse{RespStatus: api.StatusOK, Outcome: api.OutcomeApplied, Places: now.Places, RetentionMillis: now.RetentionMillis}
	}))
}
