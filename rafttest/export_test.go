package rafttest

// The limits of a report, for the tests that run on both sides of each.
const (
	MostBytes       = mostBytes
	MostKeys        = mostKeys
	MostEvents      = mostEvents
	MostLostEntries = mostLostEntries
	MostLostBytes   = mostLostBytes
	MostRecent      = mostRecent
)

// BuildTags lets a test expect a command both with and without -tags long.
var BuildTags = buildTags
