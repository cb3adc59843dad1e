// Package bugs plants famous bugs of Raft in the code and checks that the tests find them.
//
// There are four main types:
//
//   - [Bug] is one page of docs/zoo: a story, a patch, and the tests that find the bug.
//   - [Change] is a patch without line numbers. [Files] are the files that it changes.
//     [Files.Go] runs the go command with them, and writes nothing to the sources.
//   - [Probe] is a test that must pass without the bug and fail with it.
//   - [Result] says whether that is so. [Run] returns one for each bug.
//
// docs/zoo/README.md lists the bugs and says how to add one.
package bugs
