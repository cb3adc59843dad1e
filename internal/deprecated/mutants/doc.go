// Package mutants grades the tests that students write. It runs the tests against a part of the
// tutorial with injected bugs, of which the tests should find many. It also runs them against
// correct variants of the part, on which the tests must pass.
//
//	student.go  the tests and stories of a folder
//	gate.go     what they must not contain
//	targets.go  what they are run against
//	run.go      how they are run
//	report.go   the result in words
//
// Only the hidden command `raftlab mutants` uses this package.
package mutants
