// Package mutants grades students' own tests. It runs them against a part with
// bugs in it, of which they should find many, and against correct variants of
// the part, on which they must not fail.
//
//	student.go  the tests and stories of a folder
//	gate.go     what they must not contain
//	targets.go  what they are run against
//	run.go      how they are run
//	report.go   the result in words
//
// Only the hidden command `raftlab mutants` uses this package.
package mutants
