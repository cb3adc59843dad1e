// Package raftkv carries the sources of this module, so that an installed raftlab needs no clone.
//
// The store is in the packages below: programs use [raftkv/kvclient] to talk to a cluster, and
// [raftkv/kvservice] to run a server. CONTRIBUTING.md has a map.
package raftkv
