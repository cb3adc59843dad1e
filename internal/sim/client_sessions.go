package sim

import (
	"fmt"

	"raftkv/api"
	"raftkv/kvclient/retry"
	"raftkv/kvservice/store"
	"raftkv/rafttest/lincheck"
)

// clientSession is a session of a client, with its numbers and its queue as in kvclient.
type clientSession struct {
	id      api.ClientID
	numbers retry.Numbers
	queue   retry.Queue[*clientCall]
	full    int // batches that wait for request numbers
}

func (c *client) newChosenID() {
	c.kind = chosenID
	c.session = &clientSession{id: api.ClientID(fmt.Sprintf("simple-%d-%d", c.index, c.random.below(1_000_000)))}
}

// registerClient asks for a session, unless the client is already doing that.
func (s *simulation) registerClient(c *client) {
	if c.registering {
		return
	}
	c.registering = true
	call := &clientCall{client: c, register: true}
	call.command.Kind = store.KindOpenSession
	s.sendCalls(call)
}

// registeredAs starts the session and sends the writes that waited for it.
func (s *simulation) registeredAs(call *clientCall, id api.ClientID) {
	c := call.client
	call.ended = true
	c.registering = false
	c.session = &clientSession{id: id}
	waiting := c.waiting
	c.waiting = nil
	for _, write := range waiting {
		if !write.ended {
			s.sendWrite(write)
		}
	}
}

// sendWrite sends a write in the client's session, alone or together with others.
func (s *simulation) sendWrite(write *clientCall) {
	c := write.client
	if c.session == nil {
		c.waiting = append(c.waiting, write)
		s.registerClient(c)
		return
	}
	write.session = c.session
	if c.session.queue.Add(write) {
		s.sendBatch(c.session)
	}
}

// sendBatch sends the next batch of a session, as soon as package retry allocates numbers.
func (s *simulation) sendBatch(l *clientSession) {
	waiting, room := len(l.queue.Waiting()), l.numbers.Room()
	if waiting > 0 && room == 0 {
		l.full++
		return
	}
	writes, batch := l.queue.Next(min(waiting, room))
	if len(writes) == 0 {
		l.queue.Finish(&batch)
		return
	}
	for _, write := range writes {
		write.command.ClientID = l.id
		write.command.RequestID, _ = l.numbers.Next()
		write.command.AckedThrough = l.numbers.AckedThrough()
		s.sessions.noteSent(l.id, write.command.RequestID, s.now())
		write.operationIDs = append(write.operationIDs, operationID{identity: write.command.Identity()})
	}
	e := &exchange{calls: writes, batch: batch, session: l}
	s.after(s.timing().Hold, func() { s.finish(e) })
	s.begin(e)
}

// settle notes that a write has ended for its caller.
func (s *simulation) settle(write *clientCall, outcome api.Outcome) {
	l := write.session
	l.numbers.Settle(write.command.RequestID)
	if outcome == api.OutcomeUnknown {
		l.numbers.Abandon(write.command.RequestID)
	}
	for range l.full {
		l.full--
		s.sendBatch(l)
	}
}

// sentAnew sends a write once more in a new session, if package retry says so. The final client
// does it as often as necessary.
func (s *simulation) sentAnew(call *clientCall, result store.Result) bool {
	c, id := call.client, call.command.ClientID
	again := !call.renewed || c.script != nil
	if !store.IsIssued(id) || !again || call.duplicated || !retry.SendAnew(result.Status, call.known.Outcome()) {
		return false
	}
	s.checkExpiry(call, result)
	s.settle(call, call.known.Outcome())
	if c.session == call.session {
		c.session = nil
	}
	s.count(RenewedSession)
	call.renewed, call.exchange, call.session, call.known = true, nil, nil, retry.Known{}
	call.command.ClientID, call.command.RequestID, call.command.AckedThrough = "", 0, 0
	s.sendWrite(call)
	return true
}

// sessionEnded ends a call that got the answer that the client has no session.
func (s *simulation) sessionEnded(call *clientCall, result store.Result) {
	s.checkExpiry(call, result)
	s.endCall(call)
	if !store.IsIssued(call.command.ClientID) {
		// The client's first request never arrived, or the client was silent for too long. It
		// continues under another id, and does not send the old writes again.
		call.client.newChosenID()
	}
}

// checkExpiry demands that an issued session ends only in a plan with short sessions.
func (s *simulation) checkExpiry(call *clientCall, result store.Result) {
	if call.attempt > 2 {
		s.count(ExpiredWhileRetried)
	}
	if result.Status == api.StatusSessionExpired && store.IsIssued(call.command.ClientID) && !s.plan.sessionsEnd() {
		s.fail("session", "client %d has the session %s, and got the answer: %s",
			call.client.index, call.command.ClientID, result.Error)
	}
}

// closeIfDone sometimes closes the client's session. A client with an open or unknown write
// keeps it.
func (s *simulation) closeIfDone(c *client) {
	if s.plan.closing == 0 || c.kind != issuedSession || c.script != nil || !c.sessionRandom.chance(s.plan.closing) {
		return
	}
	if c.session == nil || !c.session.numbers.CanClose() || len(c.session.queue.Waiting()) > 0 {
		return
	}
	call := &clientCall{client: c, closes: true}
	call.command = store.Command{Kind: store.KindCloseSession, ClientID: c.session.id}
	c.session = nil
	s.after(s.plan.callTimeout, func() { call.ended = true })
	s.sendCalls(call)
}

// processDies ends the client's process in the middle of a call. The next process finds the
// session and the open write in the session file. It sends the write again under the same
// number.
func (s *simulation) processDies(call *clientCall) {
	c := call.client
	if call.ended || call.exchange == nil {
		return // it has sent nothing yet
	}
	s.count(ClientRestarted)
	call.attempt++ // the new process does not hear answers to the old one
	call.exchange.turn++
	call.exchange = nil
	c.servers, c.configuration, c.paused = retry.NewServers(s.addresses(c.random)), 0, nil
	c.silent = ""
	call.known = retry.Known{}
	call.known.Add(api.OutcomeUnknown)
	call.wasUnknown, call.resumed = true, true
	if call.op.Kind == lincheck.Get {
		s.endCall(call) // the new process does not repeat a read
		return
	}
	c.session = &clientSession{id: call.command.ClientID}
	call.session = c.session
	for range call.command.RequestID {
		number, _ := c.session.numbers.Next()
		if number < call.command.RequestID {
			c.session.numbers.Settle(number)
		}
	}
	attempt := call.attempt
	s.after(c.random.around(s.plan.attemptTimeout), func() {
		if !call.ended && call.attempt == attempt {
			s.sendCalls(call)
		}
	})
}

// giveKey gives a write its Idempotency-Key. Some clients have a bug and use a key twice. For a
// delete that would not be a bug, because it could be the same request.
func (s *simulation) giveKey(call *clientCall) {
	c := call.client
	if taken := c.sessionRandom.oneIn(10); c.keys == 0 || !taken || call.op.Kind == lincheck.Delete {
		c.keys++
	}
	call.key = store.NewKeyID(fmt.Sprintf("key %d of %d", c.keys, c.index))
	s.sessions.noteSent(call.key, 1, s.now())
	if c.sessionRandom.chance(s.plan.sharedKeys) {
		s.drawBatch(call)
		identity := call.keyedBatch().Identity()
		call.operationIDs = append(call.operationIDs, operationID{identity, 0})
		for i, m := range call.batch {
			m.operationIDs = append(m.operationIDs, operationID{identity, i + 1})
		}
		return
	}
	call.command.ClientID, call.command.RequestID = call.key, 1
	call.operationIDs = append(call.operationIDs, operationID{identity: call.command.Identity()})
}

// drawBatch adds more calls under the Idempotency-Key of a call. The batch is one request: it
// is applied whole or not at all, and repeated unchanged.
func (s *simulation) drawBatch(call *clientCall) {
	c := call.client
	for range c.sessionRandom.between(1, 2) {
		op := s.drawOperation(c)
		m := s.newCall(c, op)
		m.consistency, m.batchOf = throughLog, call
		call.batch = append(call.batch, m)
	}
}

// keyedBatch returns the command for a call and its batch.
func (c *clientCall) keyedBatch() store.Command {
	command := store.Command{Kind: store.KindBatch, ClientID: c.key, RequestID: 1}
	command.Operations = append(command.Operations, c.command)
	for _, m := range c.batch {
		command.Operations = append(command.Operations, m.command)
	}
	return command
}
