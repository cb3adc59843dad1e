// Package sim runs a whole cluster in virtual time: its servers, disks, network and
// clients. One number, the seed, decides everything that happens.
//
// There are five main types: a [Config] says what to run, and a [Profile] in it how much
// of the system takes part. [RunSeed] returns a [Report], with the [Failure] if something
// went wrong. A [Decision] is one fault or one client call; package shrink repeats a run
// with fewer of them.
//
// A run goes like this. The seed draws a plan: how many servers there are, how bad the
// network and the disks are, what the clients do. For some twenty seconds of virtual time
// faults happen, and after each step of a server all invariants of Raft are checked. Then
// all faults end, and the cluster must work again. At last the log and the states are
// compared with what the clients were told. The same seed gives the same run on every
// machine, to the last byte.
//
// The core under test is anything that satisfies internal/core. The storage, the service
// (kvservice/replica), its watches (internal/kv/watch), the loop of a server (raft/loop) and the
// decisions of clients (kvclient/retry) are the code that users run. The clock, the links and
// the checker of histories are those of package rafttest.
//
// The profiles Coordination and Limits add these checks. Each begins with the kind of its failure:
//
//   - accounts: the sum of all accounts stays the same, in every state that a watch sees.
//   - early expiry: no key expires before its TTL has passed since the client first sent it.
//   - late expiry: a key expires soon after its deadline. Each leader change can add about a second.
//     Both expiry checks run only in seeds in which all clocks have the same speed.
//   - lock: fencing tokens grow, and no holder writes after a later holder has written.
//   - watch: a watch answers with the model's state, and does not keep waiting after a change.
//   - format: a new store begins in the newest format. In one that an older release has begun,
//     commands and snapshots have the old format until the upgrade.
//   - honest refusal (Limits): if a write gets DiskFull and not_applied, no attempt of that write
//     that reached a leader earlier is ever applied.
//   - room (Limits): a leader refuses exactly those writes for which it, or a majority, lacks memory
//     or disk space. While disk space is short, a retry gets its first result without a log entry.
//   - liveness (Limits): at the end all sessions expire, although no client writes.
//
// The simulator imitates the rest of the store or leaves it out, so it cannot find bugs there.
// For each such decision, these tests run real servers under faults:
//
//	How JSON becomes a command; the choice between reading, forwarding and writing
//	    kvservice       TestEveryPath
//	    internal/chaos  TestSystemAllKindsOfHarm (visitors.go asks each server)
//	Whether a forwarded call was sent before it was lost
//	    raft/transport  TestCallTellsWhetherTheRequestMayHaveBeenExecuted
//	    internal/chaos  TestSystemAllKindsOfHarm
//	The notes that expose an older copy of a disk
//	    raft/server     TestOlderCopyStopsBeforeItVotes TestPowerCutsNeverLookLikeAnOlderCopy
//	The handshake
//	    kvservice       TestSystemWipedDirectoryOfAKnownMemberIsRefused TestSystemTwoServersWithOneID
//	    kvservice       TestSystemAttacksOnTheRaftPort
//	How a read or a page of a scan gets its read index
//	    kvservice       TestSystemReadsAtADeposedLeaderAndItsFollower
//	    kvservice       TestSystemReadsAtAFollowerThatIsCutOff TestSystemScanOverALeaderChange
//	What a server forgets when it loses its leadership
//	    kvservice       TestSystemDeposedLeaderForgets
//	The goroutines that report applied entries, and each error from the storage
//	    raft/server     TestStorageErrorStopsTheServer TestStorageErrorThatLosesNothing
//	    raft/server     TestStorageErrorAtTheStart TestSlowConsumerDelaysNobody
//	The goroutines that write and read snapshots, and stop a server
//	    kvservice       TestSystemRetryAfterSnapshotRestartJoinAndTransfer
//	    kvservice       TestSystemStopEndsASnapshotUnderWay TestSystemStopAnswersEveryRequest
//	The goroutines of ticks and watches, and the locks of kvclient
//	    internal/chaos  TestSystemApplicationsSurviveKills
//	Asking the members before an upgrade
//	    kvservice       TestSystemUpgradeAsksEveryMember
//	The order in which kvclient acknowledges and repeats, also one write of a batch
//	    kvclient        TestSystemEachWriteOnceUnderFaults TestAbandonedWriteCannotOvertake
//	How kvclient opens, replaces and closes a session, and finds the members
//	    kvclient        TestSessionIsOpenedReplacedAndClosed TestClientOutlivesItsOnlyAddress
//	Limits
//	    kvservice       TestSystemOverloadOfACluster TestSystemSlowClientsAreCutOff
//	Hash marks
//	    kvservice       TestSystemStatesAreCompared
//	    internal/chaos  TestSystemAllKindsOfHarm
//	The look at the free space of a disk
//	    kvservice       TestSystemNearlyFullDiskOfTheLeader
//	Founding
//	    raft/server     TestSystemFoundingGoesOnAfterACrash
//	    cmd/raftkv      TestSystemEmptyDirectoriesFoundNoSecondCluster
//
// Read sim.go first, then what interests you:
//
//	sim.go              Config, RunSeed, Report, the loop over events
//	plan*.go            what a seed draws before the run
//	random.go           random numbers
//
//	node.go loop.go     a server: start, crash, and the loop around its core
//	network.go          messages that are lost, doubled, late or held back
//	disk.go             what survives a crash
//	disk_identity.go    servers refuse a server that has lost its disk
//	service.go          requests to a server's key/value service
//	apply.go            its state machine, which must do the same on every server
//	reads.go freshness.go snapshots.go members.go transfers.go
//
//	faults.go           what goes wrong at random times (also disk_faults.go, clocks.go)
//	crash.go            crashes at the worst moments
//	decisions.go        a run with only some of its faults and calls
//
//	client.go           clients and their calls
//	exchange.go         when and where they ask again, as kvclient/retry says
//	attempts.go         requests and answers on their way
//	client_sessions.go  sessions that begin, end and are resumed
//
//	applications.go     transfers, locks and more (also application_calls.go)
//	watches.go          the steps of a watch at a server
//
//	recovery.go         all faults end, and the cluster must work
//	history.go          the final checks
//	session_model.go    which clients have a session, by the rules of docs/sessions.md
//	data.go             each result and read, compared with package model
//	lifetimes.go        each expiry, compared with the true time
//	room.go             memory and disks that fill up, and what a leader then refuses
//	peers.go            the reports of the voters: disk space and election timeouts
//	coverage.go         counts what the runs have met
//	trace.go            the run as lines of a trace file
//	swarm.go            many seeds in a go test
package sim
