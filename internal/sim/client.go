package sim

import (
	"fmt"
	"time"

	"raftkv/api"
	"raftkv/kvclient/retry"
	"raftkv/kvservice/store"
	"raftkv/raft"
	"raftkv/rafttest/lincheck"
)

// clientKind says how a client identifies its writes.
type clientKind uint8

const (
	issuedSession   clientKind = iota // the servers gave it a session
	chosenID                          // it chose its own id, and makes one call at a time (as in the posts)
	anonymous                         // no session: it never sends a write twice
	sharedID                          // like chosenID, but another client uses the same id by mistake
	sessionFile                       // as raftkv: if the process dies, the next one reads the session from a file
	idempotencyKeys                   // no session, but an Idempotency-Key for each write
)

// client is a program that uses the store. Package kvclient/retry decides when and where it asks
// again, as for kvclient.
type client struct {
	index         int
	kind          clientKind
	random        *rng
	netRandom     *rng // its network: delays and losses
	readRandom    *rng // which reads it makes, and at which servers
	sessionRandom *rng // when it closes its session, and which conditions it sets
	patience      *rng // how long its callers wait

	session     *clientSession // nil before it has one
	registering bool
	waiting     []*clientCall // writes that wait for the session
	keys        int           // how many Idempotency-Keys it has made

	servers       retry.Servers
	configuration raft.Index // the client knows the members of this configuration
	paused        []func()   // go on with a call that pauses until another one succeeds
	silent        string     // the server that has failed to answer last, for checkFirst
	silentAt      time.Duration

	seen   map[string]lincheck.Operation // the last result for each key
	tokens int

	script []lincheck.Operation // the final client's operations, in order
}

// clientCall is one call of a client, over all its attempts.
type clientCall struct {
	client      *client
	number      int // for the trace
	op          lincheck.Operation
	consistency consistency
	command     store.Command // without the nonce and the stamp, which each attempt has for itself

	session    *clientSession // of a write that has no Idempotency-Key
	known      retry.Known    // what the attempts of earlier exchanges say
	exchange   *exchange      // nil while the call waits to be sent
	wasUnknown bool           // an attempt ended unknown
	attempt    int            // grows when an attempt begins and when it ends
	ended      bool
	register   bool // this call opens the session
	closes     bool // this call closes the session
	resumed    bool // another process continues the call
	duplicated bool // the network has sent a copy
	renewed    bool // the session had expired, and the write was sent again in a new one

	// An Idempotency-Key can stand for several calls, which travel as one batch. The first call
	// makes the attempts and lists the others in batch. In the others, batchOf is the first.
	key     api.ClientID
	batch   []*clientCall
	batchOf *clientCall

	conditionFailed bool // the last answer said so

	operationIDs []operationID // where checkLog can find it
	answeredAt   raft.Index    // the index of the entry with the answer
	toldBefore   raft.Index    // simulation.told when the call began

	// A call of an application (application_calls.go).
	then   func()       // goes on when the call has ended
	watch  *watchCall   // in place of command; the answer replaces it
	result store.Result // the last answer
}

// mustNotRepeat reports whether the call must end after an unknown attempt.
func (c *clientCall) mustNotRepeat() bool {
	return c.client.kind == anonymous && c.op.Kind != lincheck.Get
}

func (s *simulation) newClient(index int, m clientKind) *client {
	c := &client{
		index:         index,
		kind:          m,
		random:        newRNG(s.seed, fmt.Sprint("client ", index)),
		netRandom:     newRNG(s.seed, fmt.Sprint("client network ", index)),
		readRandom:    newRNG(s.seed, fmt.Sprint("client levels ", index)),
		sessionRandom: newRNG(s.seed, fmt.Sprint("client ends ", index)),
		patience:      newRNG(s.seed, fmt.Sprint("client patience ", index)),
		seen:          map[string]lincheck.Operation{},
	}
	c.servers = retry.NewServers(s.addresses(c.random))
	switch m {
	case chosenID:
		c.newChosenID()
	case sharedID:
		c.session = &clientSession{id: "shared"}
	}
	return c
}

// startClients lets each client make as many calls at a time as the plan says.
func (s *simulation) startClients() {
	for i := range s.plan.clients {
		m := issuedSession
		if i < s.plan.anonymousClients {
			m = anonymous
		} else if i < s.plan.anonymousClients+s.plan.chosenIDClients {
			m = chosenID
		}
		width := s.plan.callsPerClient
		if m == chosenID {
			width = 1
		}
		s.startClient(s.newClient(i+1, m), width)
	}
	// Their numbers come after the final client's, so that they do not change the other
	// clients.
	for i, m := range s.plan.oddClients {
		s.startClient(s.newClient(s.plan.clients+2+i, m), 1)
	}
}

func (s *simulation) startClient(c *client, width int) {
	for range width {
		s.openCallers++
		s.nextCall(c)
	}
}

// nextCall starts the client's next call after a pause, until the run has enough calls. The
// calls are spread over the time until all faults end. What is left then follows quickly.
func (s *simulation) nextCall(c *client) {
	callers := time.Duration(s.plan.clients * s.plan.callsPerClient)
	mean := s.plan.healAt * callers / time.Duration(max(1, s.plan.operations))
	think := c.random.around(mean)
	if burst := s.plan.burstEvery; burst > 0 {
		think += burst - (s.now()+think)%burst
	}
	think = min(think, max(0, s.healAt-s.now()))
	think += c.random.around(5 * time.Millisecond)
	s.after(think, func() {
		switch {
		case c.script != nil:
			if len(c.script) == 1 { // the empty operation at the end
				s.finalClientDone = true
				return
			}
			op := c.script[0]
			c.script = c.script[1:]
			s.beginCall(c, op)
		case s.operations-s.applicationCalls >= s.plan.operations:
			s.openCallers--
		default:
			s.operations++
			if op := s.drawOperation(c); s.decide(makeCall, c.index, 0, true) {
				s.explain("%s", describeOperation(&op))
				s.beginCall(c, op)
			} else {
				s.nextCall(c)
			}
		}
	})
}

// token returns a text that no other write of the run contains.
func (c *client) token() string {
	c.tokens++
	return fmt.Sprintf("%d.%d;", c.index, c.tokens)
}

func (s *simulation) drawOperation(c *client) lincheck.Operation {
	if s.plan.ledgers > 0 && c.random.oneIn(4) {
		op := lincheck.Operation{Kind: lincheck.Append, Key: ledger(c.random.below(s.plan.ledgers)), Value: c.token()}
		if c.random.oneIn(4) {
			op.Kind, op.Value = lincheck.Get, ""
		}
		return op
	}
	// The smaller of two random keys, so that some keys are used more.
	op := lincheck.Operation{
		Kind: lincheck.Kind(c.random.weighted(s.plan.mix)),
		Key:  key(min(c.random.below(s.plan.keys), c.random.below(s.plan.keys))),
	}
	switch op.Kind {
	case lincheck.CAS:
		seen := c.seen[op.Key]
		op.Expect = seen.Before
		op.Value = c.token()
	case lincheck.Put, lincheck.Append:
		op.Value = c.token()
	case lincheck.Delete:
		// Two clients that share an id could delete the same key under the same number. The
		// store would take that for one request.
		if c.kind == sharedID {
			op.Kind, op.Value = lincheck.Append, c.token()
		}
	}
	s.drawCondition(c, &op)
	return op
}

func key(i int) string    { return fmt.Sprint("k", i) }
func ledger(i int) string { return fmt.Sprint("ledger", i) }

// beginCall starts a call.
func (s *simulation) beginCall(c *client, op lincheck.Operation) {
	call := s.newCall(c, op)
	if op.Kind != lincheck.Get && c.kind == idempotencyKeys {
		s.giveKey(call)
	}
	if op.Kind == lincheck.Get || c.kind == anonymous || c.kind == idempotencyKeys {
		s.sendCalls(append([]*clientCall{call}, call.batch...)...)
		return
	}
	s.sendWrite(call)
}

// newCall returns a call. Its caller gives up in time, unless it is the final client.
func (s *simulation) newCall(c *client, op lincheck.Operation) *clientCall {
	op.Client = c.index
	op.Call = s.tick()
	call := &clientCall{client: c, op: op, toldBefore: s.told}
	call.command = commandOf(&op)
	call.consistency = s.drawConsistency(call)
	s.tracer.called(call)
	if c.script == nil {
		s.after(s.drawPatience(call), func() { s.giveUp(call) })
	}
	return call
}

// drawPatience draws how long a caller waits. Some writers give up early. With equal timeouts, no
// write would be abandoned while an older write of its session is still open. Profile Full does
// without this, so that its seeds keep their runs.
func (s *simulation) drawPatience(call *clientCall) time.Duration {
	c := call.client
	if s.profile.Coordination && c.kind == issuedSession && call.op.Kind != lincheck.Get && c.patience.oneIn(4) {
		return c.patience.span(0, s.plan.attemptTimeout)
	}
	return s.plan.callTimeout
}

// giveUp ends a call whose caller waits no longer. The answer can still be on its way.
func (s *simulation) giveUp(call *clientCall) {
	if call.ended {
		return
	}
	e := call.exchange
	if e != nil {
		call.known = e.batch.GivenUp()
	} else if call.session != nil {
		call.session.queue.Remove(call)
	}
	s.endCall(call)
	if e != nil && e.waiting && e.isOver() {
		s.attemptEnds(e, &request{}, noAnswer) // the client closes the connection
	}
}

// drawConsistency draws how fresh a read must be. The final client always reads linearizably.
func (s *simulation) drawConsistency(call *clientCall) consistency {
	switch {
	case call.op.Kind != lincheck.Get || s.plan.readMix == ([consistencies]int{}):
		return throughLog
	case call.client.script != nil:
		return linearizable
	}
	return consistency(call.client.readRandom.weighted(s.plan.readMix[:]))
}

func commandOf(op *lincheck.Operation) store.Command {
	return store.Command{
		Kind: kindOf[op.Kind], Key: op.Key, Value: op.Value, CompareValue: op.Expect,
		IfVersion: op.IfVersion, ExpectAbsent: op.ExpectAbsent,
	}
}

var kindOf = [...]store.Kind{
	lincheck.Get:    store.KindGet,
	lincheck.Put:    store.KindPut,
	lincheck.Append: store.KindAppend,
	lincheck.CAS:    store.KindCAS,
	lincheck.Delete: store.KindDelete,
}

// noteResult notes the answer of a call that was applied.
func (s *simulation) noteResult(call *clientCall, r store.Result) {
	op := &call.op
	setResult(op, r)
	if op.Answered {
		seen := *op
		if op.Kind == lincheck.Put || op.Swapped {
			seen.Before = op.Value
		}
		call.client.seen[op.Key] = seen
	}
	if call.wasUnknown {
		s.count(UnknownThenApplied)
	}
}

// setResult copies a result. If the store had no room to keep it, the result is empty.
func setResult(op *lincheck.Operation, r store.Result) {
	op.Answered = r.Status == api.StatusOK
	op.KeyFound, op.Before, op.Swapped, op.Version = r.KeyFound, r.Value, r.Swapped, r.Version
}

// endCall tells the caller the outcome and starts the client's next call.
func (s *simulation) endCall(call *clientCall) {
	c := call.client
	call.ended = true
	outcome := call.known.Outcome()
	if call.duplicated && outcome == api.OutcomeNotApplied {
		// A refusal is about one copy of the request. The client does not know of the other
		// copy, which can still be applied.
		outcome = api.OutcomeUnknown
	}
	if call.session != nil && call.command.RequestID != 0 {
		s.settle(call, outcome)
	}
	call.op.Return = s.tick()
	call.op.Outcome = outcomes[outcome]
	switch call.op.Outcome {
	case lincheck.Unknown:
		s.count(CallUnknown)
	case lincheck.NotApplied:
		s.count(CallNotApplied)
	}
	s.tracer.answered(call)
	if call.command.Kind != store.KindTick { // an upgrade can be repeated
		s.history = append(s.history, call)
	}
	if call.consistency != stale {
		s.told = max(s.told, call.answeredAt)
	}
	s.closeIfDone(c)
	if call.then != nil {
		s.after(0, call.then)
	} else if call.batchOf == nil {
		s.nextCall(c)
	}
}

var outcomes = map[api.Outcome]lincheck.Outcome{
	api.OutcomeApplied:    lincheck.Applied,
	api.OutcomeNotApplied: lincheck.NotApplied,
	api.OutcomeUnknown:    lincheck.Unknown,
}

// drawCondition makes some writes conditional: on the version that the client saw last, or on
// the absence of the key.
func (s *simulation) drawCondition(c *client, op *lincheck.Operation) {
	if s.plan.conditions == 0 || op.Kind == lincheck.Get || !c.sessionRandom.chance(s.plan.conditions) {
		return
	}
	if op.Kind == lincheck.CAS {
		op.Expect, op.ExpectAbsent = "", true
		return
	}
	op.IfVersion = new(c.seen[op.Key].Version)
}
