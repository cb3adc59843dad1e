package anyraft

import (
	"strings"

	"raftkv/internal/anyraft/drive"
)

// This file checks the rules that the course's handout states for a service with versions, as far
// as linearizability does not imply them. For the linearizability checker, a Put that returns
// ErrMaybe may or may not have happened, and ErrVersion and ErrNoKey mean the same.

// checkResults checks that each call has returned a result that a clerk (a client of the service) is
// allowed to return.
func (o *Outcome) checkResults(h history) {
	for _, call := range h.Calls {
		returns, r := h.name(call)+" "+h.Returns(call), Request{call, call, readVersions}
		_, legal := operation(h.History, call)
		switch {
		case !legal && call.Copies == 0:
			o.blame(ruleRetry, r, "%s has returned without sending a request", h.name(call))
		case !legal && call.Err == "":
			o.blame(ruleRetry, r, "%s returns an empty error; after a success, the error must be OK", h.name(call))
		case !legal:
			o.blame(ruleRetry, r, "%s", returns)
		case call.Err == "ErrMaybe" && call.Answer == "":
			o.blame(ruleRetry, r, "%s, although no server has answered; the clerk must send the request again until one does", returns)
		default:
			continue
		}
		return
	}
}

const ruleRetry = "A clerk tries until it has an answer"

// checkErrMaybe checks that a clerk does not return ErrMaybe if its only request was answered with
// ErrVersion.
func (o *Outcome) checkErrMaybe(h history) {
	for _, call := range h.Calls {
		if call.Err == "ErrMaybe" && call.Copies == 1 && strings.Contains(call.Answer, "ErrVersion") {
			o.blame("ErrMaybe needs a retry", Request{call, call, readVersions},
				"%s returns ErrMaybe, although its only request was answered with ErrVersion; that Put was not executed, so it must return ErrVersion", h.name(call))
			return
		}
	}
}

// checkFaultless checks the calls whose results are fully determined: those that run one after the
// other on their key, before the story's first fault.
func (o *Outcome) checkFaultless(h history) {
	latest := map[string]*drive.Call{} // by key: the latest Put with the current version
	undetermined := map[string]bool{}  // by key
	for _, call := range h.Calls {
		overlaps := h.find(call.Key, func(c *drive.Call) bool { return c.Called > call.Called && c.Called < call.Returned }) != nil
		if undetermined[call.Key] = undetermined[call.Key] || !call.Faultless || overlaps; undetermined[call.Key] {
			continue
		}
		write := latest[call.Key]
		if call.Method == drive.Get {
			o.checkFaultlessGet(h, call, write)
		} else {
			o.checkFaultlessPut(h, call, write)
		}
		if o.Rule != "" {
			return
		}
		if call.Method == drive.Put && call.Version == versionAfter(write) {
			latest[call.Key], undetermined[call.Key] = call, refused(call)
		}
	}
}

// versionAfter returns the version of a key after a successful Put. If write is nil, the key does not
// exist, and the version is 0.
func versionAfter(write *drive.Call) uint64 {
	if write == nil {
		return 0
	}
	return write.Version + 1
}

// checkFaultlessGet checks the result of a Get. The argument write is the latest Put of the key, or
// nil if the key does not exist. Most wrong values are left to the linearizability checker, whose
// failures are explained better.
func (o *Outcome) checkFaultlessGet(h history, get, write *drive.Call) {
	switch {
	case write == nil:
		if get.Err == "OK" && get.Result == "" {
			o.blameMissingKey(h, get)
		}
	case write.Err == "ErrMaybe" && get.Result != write.Value:
		o.blameNoEffect(h, write, get)
	case get.Err == "OK" && get.Result == write.Value && get.Version != versionAfter(write):
		o.blame("The version counts the writes", Request{get, get, readVersions}, "%s %s, but after %s the version must be %d",
			h.name(get), h.Returns(get), h.name(write), versionAfter(write))
	}
}

// checkFaultlessPut checks the result of a Put. The argument write is the previous Put of the key, or
// nil if the key does not exist.
func (o *Outcome) checkFaultlessPut(h history, put, write *drive.Call) {
	returns, r := h.name(put)+" "+h.Returns(put), Request{put, put, readVersions}
	switch version := versionAfter(write); {
	case put.Version == version:
		// If the Put is in the log twice, its first entry has probably been executed.
		if refused(put) && len(put.Entries) < 2 {
			o.blame(ruleEffect, r, "%s, although the key has version %d and nothing has failed", returns, version)
		}
	case write == nil:
		if put.Err != "ErrNoKey" && (put.Err != "ErrMaybe" || strings.Contains(put.Answer, "ErrVersion")) {
			o.blame(ruleNoKey, r, "%s, but the key does not exist; with a version above 0, such a Put must return ErrNoKey, as in the lab with one server", returns)
		}
	case put.Err == "OK" && write.Err == "ErrMaybe" && put.Version == write.Version:
		o.blameNoEffect(h, write, put)
	case put.Err == "OK", put.Err == "ErrNoKey":
		o.blame("A Put needs the current version", r, "%s, but the key has version %d, so the Put must return ErrVersion", returns, version)
	}
}

const (
	ruleEffect = "A Put with the current version takes effect"
	ruleNoKey  = "A missing key gives ErrNoKey"
)

func (o *Outcome) blameNoEffect(h history, write, witness *drive.Call) {
	o.blame(ruleEffect, Request{write, witness, readVersions}, "%s returns ErrMaybe and has no effect, although nothing has failed and no other clerk has written: %s %s",
		h.name(write), h.name(witness), h.Returns(witness))
}

func (o *Outcome) blameMissingKey(h history, get *drive.Call) {
	o.blame(ruleNoKey, Request{get, get, readVersions}, "%s returns OK with an empty value, which no clerk has written; if the key does not exist, Get must return ErrNoKey", h.name(get))
}
