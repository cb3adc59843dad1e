// Package raftkv is the root of a replicated, linearizable key/value store on its own implementation of the
// Raft consensus algorithm, and of a course that builds both step by step.
//
// The course is in the folders part1-election to part8-membership, and [raftkv/rafttest] crashes their leaders
// in virtual time. The store's Raft is in [raftkv/raft]. Programs use [raftkv/kvclient] to talk to a cluster,
// and [raftkv/kvservice] to run a server. CONTRIBUTING.md has a map.
//
// This package itself only carries the sources of the module, so that an installed raftlab needs no clone.
package raftkv
