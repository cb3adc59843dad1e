package rafttest

import "reflect"

// This file has the rules of [Strict] that look into the messages of a part.

// checkPartMessages checks the messages that s has sent in a step, and what it has done with the message
// body, if the step had one.
func (c *Cluster) checkPartMessages(s *Server, was Status, body any, e Effects) {
	now, granted := s.status, false
	for _, list := range [][]Message{e.Send, e.SendAfter} {
		for _, sent := range list {
			m := c.readPartMessage(sent.Body)
			if m.name != "" && (m.term < was.Term || m.sender != s.id) {
				c.t.Helper()
				c.fail("A message names its sender and the sender's term: %v is in term %d, and sends %s", s, now.Term, Describe(sent.Body))
			}
			granted = granted || m.grants
		}
	}
	m, problem := c.readPartMessage(body), ""
	restarts := e.ElectionTimer == RestartTimer
	switch {
	case m.name == "":
	case m.term < was.Term && (now != was || restarts || granted):
		problem = "A message of an older term changes nothing (RV-1, AE-1): %v was in term %d, and has acted on %s"
	case m.term < was.Term && m.name == "AppendEntriesArgs" && len(e.Send)+len(e.SendAfter) == 0:
		problem = "An old leader learns the newer term from the reply (AE-1): %v is in term %d, and does not answer %s"
	case m.term > was.Term && now.Term == m.term && now.State != "follower":
		problem = "A newer term makes a follower (ALL-2): %v was in term %d, and is no follower after %s"
	case m.name == "RequestVoteArgs" && now.VotedFor != m.sender && was.State != leader && restarts && granted:
		problem = "A server must record its vote (RV-2): %v was in term %d, and has not set votedFor although it grants %s"
	case m.name == "RequestVoteArgs" && now.VotedFor != m.sender && was.State != leader && restarts:
		problem = "A refusal leaves the election timer alone (FOL-2): %v was in term %d, and has restarted its timer although it refuses %s"
	case m.name == "RequestVoteArgs" && m.term == was.Term && was.VotedFor == m.sender && was.LeaderID == 0 && !granted:
		problem = "The same candidate gets the same answer (RV-2): %v has voted for the candidate in term %d, but refuses a copy of %s"
	}
	if problem != "" {
		c.t.Helper()
		c.fail(problem, s, was.Term, Describe(body))
	}
}

// partMessage is what the rules need of a message. Each part has its own types of messages, with the
// same names for their fields.
type partMessage struct {
	term   int
	sender int    // the CandidateID or LeaderID if the message has one, and otherwise its From
	name   string // of the type of its Body; "" if the value is no message of a part
	grants bool
}

func (c *Cluster) readPartMessage(message any) (m partMessage) {
	envelope := c.fieldsOf(reflect.ValueOf(message))
	if envelope.get("Body").Kind() != reflect.Interface || !envelope.get("From").CanUint() {
		return m
	}
	body := c.fieldsOf(envelope.get("Body").Elem())
	if !body.get("Term").CanUint() {
		return m
	}
	m.term, m.name = int(body.get("Term").Uint()), body.value.Type().Name()
	for _, id := range []reflect.Value{envelope.get("From"), body.get("CandidateID"), body.get("LeaderID")} {
		if id.CanUint() {
			m.sender = int(id.Uint())
		}
	}
	granted := body.get("VoteGranted")
	m.grants = granted.Kind() == reflect.Bool && granted.Bool()
	return m
}

// fields finds the fields of a struct by name. reflect.Value.FieldByName would take a seventh of a test's time.
type fields struct {
	value   reflect.Value
	indexes map[string]int // nil if the value is no struct
}

func (c *Cluster) fieldsOf(v reflect.Value) fields {
	if v.Kind() != reflect.Struct {
		return fields{}
	}
	indexes := c.fieldIndexes[v.Type()]
	if indexes == nil {
		indexes = map[string]int{}
		for i := range v.NumField() {
			indexes[v.Type().Field(i).Name] = i
		}
		c.fieldIndexes[v.Type()] = indexes
	}
	return fields{v, indexes}
}

// get returns a field, or the zero Value if there is none.
func (f fields) get(name string) reflect.Value {
	if i, ok := f.indexes[name]; ok {
		return f.value.Field(i)
	}
	return reflect.Value{}
}
