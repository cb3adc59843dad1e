// Package chaos injects faults into a cluster of real processes, and checks the answers
// that the clients got.
//
// There are three main types: a [Config] describes a run, a [Fault] is one kind of
// failure, and a [Report] has the results.
//
// The simulator finds more bugs and can repeat them. But it cannot see what lies
// below the code: sockets, files, signals, the start of a process. So the servers
// here are processes of `raftkv serve` on loopback. [Run] kills, stops and restarts
// them. A proxy in front of each port cuts, delays and reorders messages.
//
//	chaos.go    Config, Report and Run
//	members.go  ChangeMembers: the members of a cluster change while leaders are killed
//	crowd.go    Crowd: clients push against every limit of servers with little memory
//	clients.go  the calls, and the check of their history
//	visitors.go reads, scans and writes at each server, also at followers
//	process.go  one server as a process
//	proxy.go    the network between the servers and in front of their clients
//
//	applications.go  transfers, a lock, watches, a counter and a queue, in processes of package app
//	jobs.go          what these processes do, and what must hold
//	worker.go        one of these processes, which is killed in the middle of its jobs
//
// The same seed gives the same order of faults, but not the same run: processes, disks and
// clocks are real.
package chaos
