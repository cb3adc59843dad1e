// Package retry decides when a client asks again, so that each write is applied exactly once.
//
// There are four types to know:
//
//   - [Call] decides the next step of one request, until its answer is final.
//   - [Servers] is what the client knows about the servers.
//   - [Numbers] allocates the request numbers of a session.
//   - [Queue] collects writes into batches.
//
// The network can lose a request, or only its answer. The client cannot know which. So it must
// send the write again, and the cluster must recognise the repetition. The client does its part
// with these rules:
//
//  1. Each write gets an identity: the ClientID of the client's session and the next request
//     number. All attempts at the write have the same identity ([Numbers]).
//  2. The client asks one server after another until an answer is final. "I am not the leader"
//     is not final, and neither is silence ([Call], [Servers]).
//  3. A refusal says only that this attempt was not applied. An earlier attempt that got no
//     answer can still be applied. So the write is "not applied" only if this is true for every
//     attempt ([Known]).
//  4. When the callers of a write and of all older writes have their answers, or wait no longer, the
//     client acknowledges the number with its next request. From then on the cluster refuses late
//     copies of the write, and can forget its result ([Numbers.AckedThrough]). After an unknown
//     outcome, new writes wait until they can acknowledge that write ([Numbers.Abandon]).
//  5. If the cluster has forgotten the session, it cannot recognise repetitions. Then the client
//     sends the write under a new number, but only if no attempt was applied ([SendAnew]).
//
// Writes of a session that begin at the same time are sent together ([Queue], [Batch]).
// docs/sessions.md explains what the cluster does. [Lease] has the timing of a lock, and
// [NewWatchCall] that of a watch.
//
// All types here are plain values without goroutine, lock or clock. Package kvclient gives them
// real time and the answers of real servers. The simulator gives them virtual time, so it runs
// the same decisions.
package retry
