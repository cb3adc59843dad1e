package store

import "raftkv/api"

// A transaction is one request with several operations: all of them happen, or none. Unlike a
// batch it has one identity and one result, so its session records it like any other write.
// That makes it safe to send again.

// MaxTxnOperations is how many operations a transaction can have; it has at least one. This
// limit decides which commands servers can read.
const MaxTxnOperations = 128

// checkTxn reports whether the operations of a transaction have no identity, and each has
// another key.
func (c *Command) checkTxn() bool {
	if len(c.Operations) > MaxTxnOperations {
		return false
	}
	for i := range c.Operations {
		o := &c.Operations[i]
		if o.ClientID != "" {
			return false
		}
		for j := range i {
			if c.Operations[j].Key == o.Key {
				return false
			}
		}
	}
	return c.checkOperations(inTxn)
}

// executeTxn judges all operations, and then carries out all. No key is there twice, so no
// operation changes how another one is judged, and nothing is ever undone.
//
// The result has no values. So the limits on the bytes of results never drop it.
func (st *Store) executeTxn(c *Command) Result {
	changes := make([]change, len(c.Operations))
	for i := range c.Operations {
		o := &c.Operations[i]
		old, found := st.data.get(o.Key)
		var judged Result
		if judged, changes[i] = st.judge(o, old, found); judged.Status != api.StatusOK {
			judged.Failed = uint16(i + 1)
			return judged
		}
	}
	result := Result{Status: api.StatusOK, Outcome: api.OutcomeApplied}
	version := st.data.writes + 1 // one for all keys
	for i := range c.Operations {
		p := st.data.items.find(c.Operations[i].Key)
		if st.carryOut(&p, changes[i], version) {
			result.Version = version
		}
	}
	return result
}
