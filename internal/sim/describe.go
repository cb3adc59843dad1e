package sim

import (
	"fmt"
	"strings"

	"raftkv/api"
	"raftkv/internal/trace"
	"raftkv/kvservice/store"
	"raftkv/raft"
	"raftkv/rafttest/lincheck"
)

// describeOperation returns what a client asks for.
func describeOperation(op *lincheck.Operation) string {
	return describe(commandOf(op))
}

// describe returns what the client asks for.
func (c *clientCall) describe() string {
	if c.watch != nil {
		return c.watch.String()
	}
	return describe(c.command)
}

// describeEnd returns what the client has asked for and what it was told.
func (c *clientCall) describeEnd() string {
	switch {
	case c.then == nil:
		return describeAnswer(&c.op, c.consistency)
	case c.result.Status != api.StatusOK:
		return strings.TrimSuffix(c.describe()+", "+string(c.result.Status), ", ")
	case c.watch != nil:
		return c.describe() + " = " + describeItems(c.watch.items)
	}
	return fmt.Sprintf("%s, version %d", c.describe(), c.result.Version)
}

// describeAnswer returns what a client has asked for and what it was told.
func describeAnswer(op *lincheck.Operation, l consistency) string {
	text := describeOperation(op)
	if l != throughLog {
		text += ", " + consistencyNames[l]
	}
	switch {
	case op.Refused:
		return text + ", condition failed"
	case op.Outcome != lincheck.Applied:
		return text
	case !op.Answered:
		return text + ", result not told"
	case op.Kind == lincheck.CAS && op.Swapped:
		return text + " = swapped"
	case !op.KeyFound:
		return text + " = absent"
	case op.Kind == lincheck.CAS:
		return text + fmt.Sprintf(" = not swapped, it was %q", op.Before)
	case op.Kind == lincheck.Get:
		return text + fmt.Sprintf(" = %q", op.Before)
	}
	return text + fmt.Sprintf(", before %q", op.Before)
}

// describeCommand returns the command of an entry in words, such as
//
//	append k1 "4.7;" (s-AB12 #3)
//
// It quotes what is no command of kvservice/store.
func describeCommand(encoded []byte) string {
	c, err := store.Decode(encoded)
	if err != nil {
		return trace.Command(encoded)
	}
	return describe(c)
}

// describeConfiguration returns an encoded configuration in words.
func describeConfiguration(encoded []byte) string {
	c, err := raft.DecodeConfiguration(encoded)
	if err != nil {
		return trace.Command(encoded)
	}
	return "members " + trace.Configuration(c)
}

func describe(c store.Command) string {
	var text string
	switch c.Kind {
	case store.KindSettings:
		return "settings"
	case store.KindOpenSession:
		return "open session " + short(string(c.ClientID))
	case store.KindCloseSession:
		return "close session " + short(string(c.ClientID))
	case store.KindMark:
		return "mark"
	case store.KindBatch:
		var each []string
		for _, o := range c.Operations {
			each = append(each, describe(o))
		}
		text = "batch"
		if store.IsKey(c.ClientID) {
			text += fmt.Sprintf(" (key %s)", keyOf(c.ClientID))
		}
		return text + ": " + strings.Join(each, "; ")
	case store.KindGet:
		return "get " + c.Key
	case store.KindTick:
		return "tick"
	case store.KindTxn:
		var each []string
		for _, o := range c.Operations {
			each = append(each, describe(o))
		}
		text = "txn {" + strings.Join(each, "; ") + "}"
	case store.KindAdd:
		text = fmt.Sprintf("add %s %d", c.Key, c.Amount)
		if c.Min != nil {
			text += fmt.Sprintf(" min %d", *c.Min)
		}
	case store.KindRenew:
		text = "renew " + c.Key
	case store.KindCheck:
		text = "check " + c.Key
	case store.KindPut, store.KindPutTTL:
		text = fmt.Sprintf("put %s %q", c.Key, c.Value)
	case store.KindAppend:
		text = fmt.Sprintf("append %s %q", c.Key, c.Value)
	case store.KindCAS:
		text = fmt.Sprintf("cas %s %q to %q", c.Key, c.CompareValue, c.Value)
		if c.ExpectAbsent {
			text = fmt.Sprintf("cas %s absent to %q", c.Key, c.Value)
		}
	case store.KindDelete:
		text = "delete " + c.Key
	default:
		return fmt.Sprintf("kind %d", c.Kind)
	}
	if c.TTLMillis > 0 {
		text += fmt.Sprintf(" for %d ms", c.TTLMillis)
	}
	if c.IfVersion != nil {
		text += fmt.Sprintf(" if version %d", *c.IfVersion)
	}
	switch {
	case store.IsKey(c.ClientID):
		text += fmt.Sprintf(" (key %s)", keyOf(c.ClientID))
	case c.RequestID != 0:
		text += fmt.Sprintf(" (%s #%d)", short(string(c.ClientID)), c.RequestID)
	}
	return text
}

// keyOf returns the Idempotency-Key that belongs to an id.
func keyOf(id api.ClientID) string {
	return strings.TrimPrefix(string(id), string(store.NewKeyID("")))
}

// short cuts an issued id. The rest still tells the clients apart.
func short(id string) string {
	if store.IsIssued(api.ClientID(id)) {
		return id[:6]
	}
	return id
}
