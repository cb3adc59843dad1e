// Package kvservice is the key/value service of one server. It submits the commands of
// clients to the log, carries out committed commands, and answers.
//
// There are four types to know: the [KVService] applies each committed [Command] to its
// [DataStore], and gives the [Result] to the waiting request.
package kvservice

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	raft "raftkv/part3-persistence"
	"raftkv/part5-dedup/api"
)

// Raft is the part of raft.Server that the service uses.
type Raft interface {
	// Submit is raft.Server.Submit. It must not wait for the receiver of commitChan.
	Submit(command []byte) (raft.Index, raft.Term, error)
}

// requestTimeout is how long a request waits for its entry. A leader that is cut off
// receives no entries, so its clients need a timeout.
const requestTimeout = 5 * time.Second

// errFailedCommit means that the result of a command is unknown.
var errFailedCommit = errors.New("the command may or may not be carried out")

// errDuplicateRequest answers a command with Result.IsDuplicate.
var errDuplicateRequest = errors.New("this request, or a later one of the same client, was carried out before")

// KVService is the service of one server. Any goroutine can call its methods.
type KVService struct {
	// Log gets a line of text for each event. Set it before ServeHTTP. It must not block.
	Log func(format string, args ...any)

	id         raft.ServerID
	rs         Raft
	commitChan <-chan raft.CommitEntry

	mu         sync.Mutex
	ds         *DataStore
	commitSubs map[*commitSub]bool // the requests that wait for their entry

	// lastRequestIDPerClient has, for each client, the highest RequestID that was carried
	// out. Like ds it depends only on the log, so it is the same on every server. The next
	// leader knows it too.
	lastRequestIDPerClient map[int64]int64

	srv  *http.Server
	ctx  context.Context // ends at Shutdown
	quit context.CancelFunc
	wg   sync.WaitGroup
}

// commitSub is a request that waits for its entry.
type commitSub struct {
	// It waits for an entry with this identity. An index and a term are not enough: if the
	// client asks a second leader, its command is in the log twice, and the first copy has
	// the result.
	identity api.Identity
	term     raft.Term // of its Submit

	result chan Result // gets one result; closed if the result will stay unknown
}

// New returns the service of server id. rs sends committed entries on commitChan, from
// index 1 on, and they fill the empty store. The service does nothing before ServeHTTP.
func New(id raft.ServerID, rs Raft, commitChan <-chan raft.CommitEntry) *KVService {
	kvs := &KVService{
		id:         id,
		rs:         rs,
		commitChan: commitChan,
		ds:         NewDataStore(),
		commitSubs: make(map[*commitSub]bool),

		lastRequestIDPerClient: make(map[int64]int64),
	}
	kvs.ctx, kvs.quit = context.WithCancel(context.Background())
	return kvs
}

// runUpdater applies committed entries in the order of the log.
func (kvs *KVService) runUpdater() {
	for {
		select {
		case entry := <-kvs.commitChan:
			kvs.apply(entry)
		case <-kvs.ctx.Done():
			return
		}
	}
}

// apply carries out one committed entry and answers the request that waits for it. The
// result depends only on the entries so far, so it is the same on every server.
func (kvs *KVService) apply(entry raft.CommitEntry) {
	kvs.mu.Lock()
	defer kvs.mu.Unlock()
	if entry.Kind == raft.EntryCommand {
		cmd := decodeCommand(entry.Command)
		result := kvs.carryOutOnce(cmd)
		if !result.IsDuplicate {
			kvs.kvlog("entry %d, term %d: %s %q %q, before %q, after %q", entry.Index, entry.Term, cmd.Kind, cmd.Key, cmd.Value, result.ResultValue, kvs.ds.data[cmd.Key])
		}
		kvs.popCommitSubscription(cmd, result)
	}
	kvs.dropLostSubscriptions(entry.Term)
}

// carryOutOnce carries out a command if it is new. The RequestIDs of a client grow, so a
// command is old if its RequestID is not higher than the highest one so far.
func (kvs *KVService) carryOutOnce(cmd Command) Result {
	if cmd.Kind == CommandGet {
		return kvs.carryOut(cmd) // a get changes nothing, so it can run twice
	}
	if cmd.RequestID <= kvs.lastRequestIDPerClient[cmd.ClientID] {
		kvs.kvlog("request %d of client %d is a duplicate", cmd.RequestID, cmd.ClientID)
		return Result{IsDuplicate: true}
	}
	kvs.lastRequestIDPerClient[cmd.ClientID] = cmd.RequestID
	return kvs.carryOut(cmd)
}

func (kvs *KVService) carryOut(cmd Command) (result Result) {
	switch cmd.Kind {
	case CommandGet:
		result.ResultValue, result.ResultFound = kvs.ds.Get(cmd.Key)
	case CommandPut:
		result.ResultValue, result.ResultFound = kvs.ds.Put(cmd.Key, cmd.Value)
	case CommandAppend:
		result.ResultValue, result.ResultFound = kvs.ds.Append(cmd.Key, cmd.Value)
	case CommandCAS:
		result.ResultValue, result.ResultFound = kvs.ds.CAS(cmd.Key, cmd.CompareValue, cmd.Value)
	default:
		panic(fmt.Sprintf("kvservice: unexpected command %+v", cmd))
	}
	return result
}

// execute submits cmd and waits for its result. The error is errFailedCommit,
// errDuplicateRequest, or the error of Submit if the command is not in the log.
func (kvs *KVService) execute(ctx context.Context, cmd Command) (Result, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	sub, err := kvs.createCommitSubscription(cmd)
	if err != nil {
		return Result{}, err
	}
	select {
	case result, ok := <-sub.result:
		return outcome(result, ok)
	case <-ctx.Done():
		kvs.cancelCommitSubscription(sub)
		return Result{}, errFailedCommit // the entry can still be committed
	}
}

// outcome returns what a client hears. known is false if the wait has ended without a result.
func outcome(result Result, known bool) (Result, error) {
	if !known {
		return Result{}, errFailedCommit // another copy of the command can still be committed
	}
	if result.IsDuplicate {
		return Result{}, errDuplicateRequest
	}
	return result, nil
}

// createCommitSubscription submits cmd and subscribes to its entry.
func (kvs *KVService) createCommitSubscription(cmd Command) (*commitSub, error) {
	// apply takes the same lock. Otherwise apply could handle a fast commit before the
	// subscription exists.
	kvs.mu.Lock()
	defer kvs.mu.Unlock()
	_, term, err := kvs.rs.Submit(cmd.encode())
	if err != nil {
		return nil, err
	}
	sub := &commitSub{identity: cmd.Identity, term: term, result: make(chan Result, 1)}
	kvs.commitSubs[sub] = true
	return sub, nil
}

// popCommitSubscription gives the result to all requests that wait for the command.
func (kvs *KVService) popCommitSubscription(cmd Command, result Result) {
	for sub := range kvs.commitSubs {
		if sub.identity == cmd.Identity {
			sub.result <- result
			delete(kvs.commitSubs, sub)
		}
	}
}

// dropLostSubscriptions ends the wait for entries of older terms. Terms never decrease
// along the log. After an entry of a newer term, no entry of an older term follows. Every
// new leader begins with an entry, so this happens soon.
//
// The client must not hear "not done". It could have asked another server too, and that
// copy of the command could still be carried out.
func (kvs *KVService) dropLostSubscriptions(term raft.Term) {
	for sub := range kvs.commitSubs {
		if sub.term < term {
			kvs.kvlog("a command of term %d is lost", sub.term)
			close(sub.result)
			delete(kvs.commitSubs, sub)
		}
	}
}

// cancelCommitSubscription removes the subscription of a client that no longer waits.
func (kvs *KVService) cancelCommitSubscription(sub *commitSub) {
	kvs.mu.Lock()
	defer kvs.mu.Unlock()
	delete(kvs.commitSubs, sub)
}

func (kvs *KVService) kvlog(format string, args ...any) {
	if kvs.Log != nil {
		kvs.Log("[kv %d] "+format, append([]any{kvs.id}, args...)...)
	}
}
