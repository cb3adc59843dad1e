package lab

import "example.invalid/checker"

// runTests stands for the tester that a course keeps beside the Raft. The Raft does not need it.
func runTests() { checker.Check(Make) }
