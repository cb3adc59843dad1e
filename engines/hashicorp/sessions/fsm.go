// Package sessions lets a program that embeds hashicorp/raft carry out each request once,
// even if the request is proposed again.
//
// If a leader loses its leadership, hashicorp/raft answers ErrLeadershipLost. The command
// may be lost, or the next leader may commit it. So the client must ask again, and the
// FSM may execute the command twice. With this package the second copy gets the answer of
// the first one. There are two types to know:
//
//   - [FSM] stands before the raft.FSM of the program, on every node.
//   - [Proposer] puts requests into the log. Its errors say what became of a request.
//
// In a program:
//
//	r, err := raft.NewRaft(config, sessions.Wrap(fsm), logs, stable, snapshots, transport)
//	…
//	proposer := sessions.NewProposer(r, once.DefaultLimits())
//	answer, err := proposer.Apply(ctx, once.Request{ID: once.NewKeyID(idempotencyKey), Number: 1}, command)
//
// The program's FSM, its log and its snapshots stay as they are. What the program proposes
// with raft.Apply is applied as before.
//
// First restart every node with [Wrap]. Only then use a Proposer. A node without Wrap
// executes each copy of a request, and its state is then another one.
package sessions

import (
	"bufio"
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/hashicorp/raft"

	"raftkv/once"
)

// FSM is a raft.FSM that executes each request of a [Proposer] once. Only hashicorp/raft
// must call its methods.
//
// It is no raft.BatchingFSM. Otherwise hashicorp/raft would skip the Apply of a type that embeds it.
type FSM struct {
	inner    raft.FSM
	requests *once.Table[once.Bytes] // nil before the first entry of a Proposer

	// since is the index from which on this FSM has seen all entries, or their snapshot. It is 0
	// before the first call of hashicorp/raft. No other node has the same, so it must not change
	// the state.
	since uint64

	// hashicorp/raft does not tell an FSM that it has skipped a snapshot. These fields find that out.
	// Like since, they belong to this node alone.
	restored  bool   // it has read a snapshot, or knows that there is none
	begunAt   uint64 // the index of the entry that has made the table
	forgetful bool   // the table was begun later than on other nodes
}

// errForgetful is why a node with Wrap and NoSnapshotRestoreOnStart cannot go on.
var errForgetful = errors.New("this node has not read its snapshot, so it has forgotten requests; " +
	"with NoSnapshotRestoreOnStart, use sessions.WrapDurable on all nodes")

// Wrap returns an FSM for raft.NewRaft. If a Proposer is used, inner.Apply must return
// []byte, an error or nil, because the answers are a part of the snapshots. A
// raft.BatchingFSM gets each entry as a batch of its own.
//
// If the program sets raft.Config.NoSnapshotRestoreOnStart, it must use [WrapDurable]. Otherwise a
// node that has started from a snapshot panics before it executes a request, perhaps for the second time.
func Wrap(inner raft.FSM) *FSM { return &FSM{inner: inner} }

// WrapDurable is [Wrap] for an FSM that keeps its state in its own files, so that the program sets
// raft.Config.NoSnapshotRestoreOnStart. It reads the executed requests from the newest snapshot, and
// leaves inner as it is. After a start, inner gets the entries since that snapshot again. If it
// skips them, it must still return their answers.
func WrapDurable(inner raft.FSM, snapshots raft.SnapshotStore) (*FSM, error) {
	f := &FSM{inner: inner, since: 1, restored: true}
	all, err := snapshots.List()
	if err != nil || len(all) == 0 {
		return f, err
	}
	_, from, err := snapshots.Open(all[0].ID) // hashicorp/raft goes on after this one
	if err != nil {
		return nil, err
	}
	f.requests, err = readRequests(bufio.NewReader(from))
	return f, errors.Join(err, from.Close())
}

// magic begins the Extensions of a Proposer's entry, and a snapshot with a table.
const magic = "\xffonce\x01"

// header follows magic in an entry. Then comes the id of the client or, in a kindLimits,
// the limits as JSON. If the Number of a kindLimits is not 0, the leader had a table before that index.
type header struct {
	Kind         kind
	Time         once.Time
	Number       uint64
	AckedThrough uint64
}

// kind says what an entry is for. Logs hold these numbers, so they never change.
type kind uint8

const (
	kindRequest kind = iota // execute the Data, once
	kindLimits              // a leader begins to propose
	kindOpen                // register an issued id
	kindClose               // forget a client
)

// missing is the Data of the entry with which each leader begins. If a node runs without
// Wrap, its FSM gets this text before it gets any request.
const missing = "this node must run with sessions.Wrap(fsm), see raftkv/engines/hashicorp"

func encode(h header, rest []byte) []byte {
	b, _ := binary.Append([]byte(magic), binary.BigEndian, h) // fails only for types without a fixed size
	return append(b, rest...)
}

func decode(extensions []byte) (h header, rest []byte, ok bool) {
	b, ok := bytes.CutPrefix(extensions, []byte(magic))
	if !ok {
		return h, nil, false
	}
	n, err := binary.Decode(b, binary.BigEndian, &h)
	return h, b[n:], err == nil
}

// began answers a kindLimits.
type began struct {
	term      uint64
	now       once.Time
	since     uint64 // see FSM
	forgetful bool
	olderThan uint64 // the index of this entry, if there was a table before it; otherwise 0
}

// judged answers all other entries of a Proposer.
type judged struct {
	result  once.Bytes
	verdict once.Verdict
}

// Apply implements raft.FSM.
func (f *FSM) Apply(l *raft.Log) any {
	f.since = cmp.Or(f.since, l.Index)
	h, rest, ok := decode(l.Extensions)
	if !ok {
		return f.execute(l)
	}
	if f.requests == nil {
		// A whole log has a kindLimits before all other entries of a Proposer.
		f.begunAt, f.forgetful = l.Index, !f.restored && l.Index > 1 && h.Kind != kindLimits
		limits := once.DefaultLimits()
		if h.Kind == kindLimits {
			json.Unmarshal(rest, &limits) // what cannot be read stays as it is, on every node
		}
		table := once.New[once.Bytes](limits)
		f.requests = &table
	}
	f.requests.Advance(h.Time)
	switch h.Kind {
	case kindLimits:
		return f.begin(l, h)
	case kindOpen:
		f.requests.Register(string(rest))
		return judged{}
	case kindClose:
		f.requests.Close(string(rest))
		return judged{}
	}
	if f.forgetful {
		panic(errForgetful) // this node would differ from the others, and an FSM has no other way to stop
	}
	result, verdict := f.requests.Do(&once.Request{
		ID: string(rest), Number: h.Number, AckedThrough: h.AckedThrough, Fingerprint: sha256.Sum256(l.Data),
	}, func() once.Bytes {
		plain := *l
		plain.Extensions = nil // they are this package's layer
		return pack(f.execute(&plain))
	})
	return judged{result, verdict}
}

// begin takes in a kindLimits.
func (f *FSM) begin(l *raft.Log, h header) began {
	if !f.restored && h.Number != 0 && f.begunAt >= h.Number {
		f.forgetful = true
	}
	b := began{term: l.Term, now: f.requests.Now(), since: f.since, forgetful: f.forgetful}
	if f.begunAt < l.Index {
		b.olderThan = l.Index
	}
	return b
}

// execute gives a command to the program. hashicorp/raft never calls Apply of a raft.BatchingFSM, so
// that method can be a stub.
func (f *FSM) execute(l *raft.Log) any {
	if batching, ok := f.inner.(raft.BatchingFSM); ok {
		return batching.ApplyBatch([]*raft.Log{l})[0]
	}
	return f.inner.Apply(l)
}

// The first byte of a packed answer. An answer that was dropped has none.
const (
	packedNil byte = iota
	packedBytes
	packedError
)

// pack returns the bytes of an answer, for the table.
func pack(answer any) once.Bytes {
	switch a := answer.(type) {
	case nil:
		return once.Bytes{packedNil}
	case []byte:
		return append(once.Bytes{packedBytes}, a...)
	case error:
		return append(once.Bytes{packedError}, a.Error()...)
	}
	// A panic would stop all nodes, and again after each restart.
	return fmt.Appendf(once.Bytes{packedError}, "the command was executed, but FSM.Apply returned a %T; it must return []byte, an error or nil", answer)
}

// unpack is the reverse. It returns a copy: the table keeps packed.
func unpack(packed once.Bytes) any {
	switch packed[0] {
	case packedBytes:
		return append([]byte{}, packed[1:]...)
	case packedError:
		return answerError(packed[1:])
	}
	return nil
}

// answerError is an error that the program's FSM has returned. A snapshot can only keep its text.
// The first answer has this form too, so that a program treats each copy in the same way.
type answerError string

func (e answerError) Error() string { return string(e) }

// Is finds an error whose text is the whole text, or a part of it between colons.
func (e answerError) Is(target error) bool {
	return strings.Contains(": "+string(e)+": ", ": "+target.Error()+": ")
}

// StoreConfiguration implements raft.ConfigurationStore. A raft.BatchingFSM gets the configuration
// as an entry, whose Term is 0 because hashicorp/raft does not pass it.
func (f *FSM) StoreConfiguration(index uint64, c raft.Configuration) {
	f.since = cmp.Or(f.since, index)
	switch inner := f.inner.(type) {
	case raft.BatchingFSM:
		inner.ApplyBatch([]*raft.Log{{Index: index, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(c)}})
	case raft.ConfigurationStore:
		inner.StoreConfiguration(index, c)
	}
}

// Snapshot implements raft.FSM. Before the first entry of a Proposer, the snapshot is that
// of the program. So nodes without Wrap can read it.
func (f *FSM) Snapshot() (raft.FSMSnapshot, error) {
	if f.forgetful {
		return nil, errForgetful // the older snapshot has the requests, so it must stay the newest
	}
	f.since = cmp.Or(f.since, 1) // a snapshot without entries before it
	inner, err := f.inner.Snapshot()
	if err != nil {
		return nil, err
	}
	if f.requests == nil {
		return checkedSnapshot{inner}, nil
	}
	return checkedSnapshot{snapshot{inner, f.requests.Clone()}}, nil
}

type snapshot struct {
	raft.FSMSnapshot
	requests once.Table[once.Bytes]
}

// Persist writes the table and then the program's state.
func (s snapshot) Persist(sink raft.SnapshotSink) error {
	_, err := io.WriteString(sink, magic)
	if err == nil {
		err = once.Write(sink, &s.requests)
	}
	if err != nil {
		return errors.Join(err, sink.Cancel())
	}
	return s.FSMSnapshot.Persist(sink)
}

// Restore implements raft.FSM. It also takes a snapshot from before the first Proposer. After an
// error the table is unchanged, because hashicorp/raft then goes on with the old log.
func (f *FSM) Restore(from io.ReadCloser) error {
	in := bufio.NewReader(from)
	requests, err := readRequests(in)
	if err != nil {
		return errors.Join(err, from.Close())
	}
	err = f.inner.Restore(struct {
		io.Reader
		io.Closer
	}{in, from})
	if err == nil {
		f.requests, f.since, f.restored, f.forgetful = requests, 1, true, false
	}
	return err
}

// readRequests reads the table at the beginning of a snapshot. It is nil if there is none.
func readRequests(in *bufio.Reader) (*once.Table[once.Bytes], error) {
	head, err := in.Peek(len(magic))
	if errors.Is(err, io.EOF) {
		err = nil // the program's snapshot can be shorter
	}
	if string(head) != magic {
		return nil, err
	}
	in.Discard(len(magic))
	table, err := once.Read(in)
	return &table, err
}
