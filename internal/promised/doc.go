// Package promised lists what the manual and the help show to scripts. Its tests fail if a list and the code differ,
// so that nothing on a list changes by accident:
//
//	http.txt                 routes and metrics
//	raftkv.txt, raftlab.txt  commands and flags; their tests are beside the programs
//
// `make promise` rewrites the lists.
package promised
