// Package kvtest runs a cluster of the store inside your test, and makes it fail while your program
// works. The servers and the client run the same code as in production.
//
// There is one type here, [Cluster], and three ways to get one:
//
//   - [Chaos] runs a function under random faults, once for each seed, in virtual time. Start here.
//   - [Run] runs a function once in virtual time. The function causes the faults, for example with
//     [Cluster.LoseAnswers].
//   - [Start] uses real time, sockets and files, so other processes can connect.
//
// [Cluster.RunProcess] runs your program as a simulated process, which the faults kill and start again.
// A test that fails prints the faults and the clients' operations up to the failure.
//
// If the cluster cannot serve for 20 seconds, a method that waits for it ends the test, and a call
// of [Cluster.Client] without a deadline returns an error.
//
// # Virtual time
//
// Chaos and Run use [testing/synctest], with connections and disks in memory. The clock jumps ahead
// whenever all goroutines wait for a timer, a channel or a sync.WaitGroup. So:
//
//   - Create clients, channels and goroutines inside the function, and end the goroutines before the
//     test ends, or synctest panics with "deadlock". An HTTP response whose body is not closed also
//     keeps a goroutine. The function cannot call t.Run or t.Parallel.
//   - Connect with [Cluster.Client], [Cluster.ClientOption] or [Cluster.Transport]. Call your own HTTP
//     handlers directly, with httptest.NewRecorder.
//   - A goroutine that waits for a sync.Mutex or a real socket stops the clock. After five seconds of
//     real time, the test binary panics and shows that goroutine. If your program holds a contended
//     mutex while it calls the store, use Start and [Cluster.StartChaos].
package kvtest
