package judge

import (
	"slices"
	"strings"
)

// A broken safety rule can lose a write, repeat it, or give a client a wrong answer. Other mistakes stop or
// delay a cluster. Points do not show this difference, so Result.Safety does.

// safetyRules has the beginnings of the properties that are safety rules.
var safetyRules = []string{
	"Election safety", "One vote a term", "Votes:", "Terms never fall", "Old leaders are refused", "Leader completeness",
	"Log matching", "Commit rule", "Committed stays committed", "State machine safety", "Sent messages do not change",
	"A reply names the last index", "A refused snapshot is not confirmed", "A candidate says how its log ends",
	"Durability", "Restart: term and vote", "Restart: the log", "Restart: the snapshot", "Restart: without a snapshot",
	"Restart: a server begins as a follower", "A snapshot has", "A snapshot replaces", "If the log",
	"An older snapshot", "Log compaction: an older snapshot", "Log compaction: a snapshot covers", "InstallSnapshot has the configuration",
	"Results:", "Compare and set", "Exactly once", "Linearizability", "Only committed commands", "A committed command is carried out",
	"Answers: an entry is recognised", "Answers: each request gets only", "Answers: a duplicate",
	"Reads: a leader can be deposed", "Reads: a majority must", "Reads: only the answers", "Reads: replies to requests",
	"Reads: the refusal", "Reads: a new leader", "Reads: the read index", "Reads: a get waits",
	"Joint consensus: an election", "Joint consensus: a commit", "Joint consensus: a read", "Majorities: a leader counts",
	latestInLog, overwrittenConfiguration, newAfterJoint, "Changes: only one change", "Changes: the old voters",
}

// progressRules has the exceptions: properties that begin like a safety rule, but only demand progress.
var progressRules = []string{
	"Commit rule: a majority is enough", "Commit rule: both majorities are enough", "Commit rule: an entry of the leader's own term",
	"Commit rule: the new configuration needs only", "Log matching: if the logs agree", "Log matching: the follower's log becomes",
	"Log matching: the last entry of the snapshot",
}

// breaksSafety reports whether the failure of a run is a broken safety rule.
func (t *T) breaksSafety() bool {
	begins := func(rule string) bool { return strings.HasPrefix(t.property, rule) }
	wrongVoters := strings.HasPrefix(t.property, "server ") && strings.Contains(t.property, "(CONF-1)") // from package rafttest/part8
	return wrongVoters || !t.tooCautious && slices.ContainsFunc(safetyRules, begins) && !slices.ContainsFunc(progressRules, begins)
}

// wantBoth is [T.Want] for a rule that says both what a server must not do, and what it must do. A server
// that only fails to act loses the points, but has broken no safety rule.
func (t *T) wantBoth(safe, acts bool, property, format string, args ...any) {
	t.tooCautious = safe && !acts
	t.Want(safe && acts, property, format, args...)
}
