// Package promised lists the public interface of all releases. Its tests fail if something on these
// lists has been removed or changed:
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
