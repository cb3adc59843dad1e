// Package promised has the lists of all that a release has offered to programs, and the tests that
// fail if a line of them is gone or has changed:
//
//	go.txt                   exported names of the root module, with signatures and JSON fields
//	engines.txt              the same for the modules in engines, and the flags of their programs
//	http.txt                 routes and metrics
//	raftkv.txt, raftlab.txt  commands and flags; their tests are beside the programs
//
// Before a release, `make promise` adds what is new. Nothing removes a line. To replace a name, keep
// it in a file deprecated.go, and mark it "Deprecated:".
//
// testdata/COMMIT has programs that were written against that release. Add more, and never change them.
package promised
