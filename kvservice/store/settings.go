package store

import (
	"cmp"
	"fmt"

	"raftkv/api"
	"raftkv/once"
)

// Settings are the limits that decide what happens to a write. They are stored in the log, because if
// each server took them from its own flags, the servers' states would differ. The first command of
// KindSettings sets them, and only KindRaiseLimits changes them. Every number must be at least 1.
type Settings struct {
	// Window is how far a client's request numbers can go above its AckedThrough. So it limits how many
	// requests a session remembers.
	Window uint64

	// SessionBytes limits the values in the recorded results of one session.
	SessionBytes uint64

	// ResultBytes limits the values in the recorded results of all sessions.
	ResultBytes uint64

	// ValueBytes limits the value of one key, also after an append.
	ValueBytes uint64

	// RetentionMillis is how long a session is kept after its last use, in
	// milliseconds of log time.
	RetentionMillis uint64

	// Places is the capacity of the session table: how many requests it remembers for each kind of
	// client. The kinds are clients with an issued id, clients with a chosen id, and Idempotency-Keys.
	// See once.Limits.
	Places uint64

	// ReportDuplicates decides how the store answers a retry of an executed request. If it is false,
	// the answer is the cached result of the first attempt. If it is true, the answer is
	// api.StatusDuplicateRequest with the first outcome, and the store caches no results.
	ReportDuplicates bool
}

// DefaultSettings returns the settings that the first leader writes into the log, unless it is
// configured otherwise or has little memory. docs/sessions.md explains the numbers.
func DefaultSettings() Settings {
	l := once.DefaultLimits()
	return Settings{
		Window: l.Window, SessionBytes: l.SessionBytes, ResultBytes: l.ResultBytes, ValueBytes: 1 << 20,
		RetentionMillis: uint64(l.Retention), Places: l.Places,
	}
}

// complete reports whether every limit is set.
func (s Settings) complete() bool {
	return s.Window > 0 && s.SessionBytes > 0 && s.ResultBytes > 0 && s.ValueBytes > 0 && s.RetentionMillis > 0 && s.Places > 0
}

// setSettings stores s, and passes its limits on to the session table.
func (st *Store) setSettings(s Settings) {
	st.settings = s
	st.sessions.SetLimits(st.origin.limits(once.Limits{
		Window: s.Window, Places: s.Places, SessionBytes: s.SessionBytes, ResultBytes: s.ResultBytes,
		Retention: LogTime(s.RetentionMillis), ShortResults: s.ReportDuplicates,
	}))
}

// settingsNumbers are the settings as commands and snapshots hold them.
type settingsNumbers [7]uint64

func (s Settings) numbers() settingsNumbers {
	n := settingsNumbers{s.Window, s.SessionBytes, s.ResultBytes, s.ValueBytes, s.RetentionMillis, s.Places}
	if s.ReportDuplicates {
		n[6] = 1
	}
	return n
}

// settings is the inverse of Settings.numbers. ok is false if the last number is neither 0 nor 1.
func (n settingsNumbers) settings() (s Settings, ok bool) {
	return Settings{n[0], n[1], n[2], n[3], n[4], n[5], n[6] == 1}, n[6] <= 1
}

// Settings returns the settings in the log. written is false if there are none yet.
func (st *Store) Settings() (s Settings, written bool) { return st.settings, st.settings.complete() }

// applySettings stores the first settings in the log. Later it accepts only the settings that are
// already in force.
func (st *Store) applySettings(s Settings) Result {
	if st.settings.complete() && st.settings != s {
		return refuse(api.StatusBadRequest, api.OutcomeNotApplied,
			fmt.Sprintf("the log already has other settings: %+v, not %+v", st.settings, s))
	}
	st.setSettings(s)
	return Result{Status: api.StatusOK, Outcome: api.OutcomeApplied}
}

// raiseLimits raises the capacity and the retention of the session table. It never lowers them: clients
// rely on the retention that they were told, and the table may already have more records than a lower
// capacity allows.
func (st *Store) raiseLimits(to Settings) Result {
	s := st.settings
	s.Places, s.RetentionMillis = cmp.Or(to.Places, s.Places), cmp.Or(to.RetentionMillis, s.RetentionMillis)
	if s.Places < st.settings.Places || s.RetentionMillis < st.settings.RetentionMillis {
		return refuse(api.StatusBadRequest, api.OutcomeNotApplied, fmt.Sprintf(
			"the cluster has %d places and a retention of %d ms, and limits can only be raised; nothing was done",
			st.settings.Places, st.settings.RetentionMillis))
	}
	st.setSettings(s)
	return Result{Status: api.StatusOK, Outcome: api.OutcomeApplied}
}

// beforeSettings refuses a write that comes before the settings. This does not happen
// in a healthy cluster: a leader writes the settings before it takes a request.
func beforeSettings(c *Command) Result {
	outcome := api.OutcomeNotApplied
	if c.RequestID > 0 && !IsIssued(c.ClientID) {
		// A later attempt of this request, after the settings, can open its session and be applied.
		outcome = api.OutcomeUnknown
	}
	return refuse(api.StatusBusy, outcome, "the log has no settings yet; nothing was done")
}
