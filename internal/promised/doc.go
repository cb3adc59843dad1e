// Package promised lists the public interface of all releases. Its tests fail if something on these
// lists has been removed or changed, or if the code has something that the lists lack:
//
//	go.txt                   exported names of the root module, with signatures and JSON fields
//	engines.txt              the same for the modules in engines, and the flags of their programs
//	http.txt                 routes and metrics
//	raftkv.txt, raftlab.txt  commands and flags; their tests are beside the programs
//
// `make promise` adds new names to the lists. A line that a release had is never removed. To
// replace a name, keep the old name in a file deprecated.go, and mark it "Deprecated:".
//
// Each folder testdata/COMMIT has programs that were written against the release with that commit.
// You can add programs, but never change the existing programs.
package promised
