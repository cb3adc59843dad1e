package sessions

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"github.com/stretchr/testify/require"

	"raftkv/once"
)

// The table is full and forgets a client, whose answer got lost. The retry is not executed,
// and the client learns it. A client that has chosen its id is never forgotten so.
func TestSystemEvictedWhileItRetries(t *testing.T) {
	limits := once.DefaultLimits()
	limits.Places = 2
	c := newCluster(t, 1, wrapped, limits)
	_, n := c.leader()
	ctx := t.Context()
	var ids []string
	for i := range 3 {
		id, err := n.Open(ctx)
		require.NoError(t, err)
		ids = append(ids, id)
		if i == 0 {
			require.Equal(t, "pen", c.ask(once.Request{ID: id, Number: 1}, "pen"))
			<-time.After(5 * time.Millisecond) // so that its last use is before that of the others
		}
	}
	_, err := n.Proposer.Apply(ctx, once.Request{ID: ids[0], Number: 1}, []byte("pen"))
	require.ErrorIs(t, err, ErrNotDone)
	require.ErrorIs(t, err, once.NoSession)

	for _, id := range []string{"ann", "bob"} {
		require.Equal(t, id, c.ask(once.Request{ID: id, Number: 1}, id))
	}
	carl := once.Request{ID: "carl", Number: 1}
	_, err = n.Proposer.Apply(ctx, carl, []byte("carl"))
	require.ErrorIs(t, err, ErrAskAgain)
	require.ErrorIs(t, err, once.Full)
	require.Equal(t, "ann", c.ask(once.Request{ID: "ann", Number: 1}, "ann"), "still there")
	require.NoError(t, n.Close(ctx, "bob"))
	require.Equal(t, "carl", c.ask(carl, "carl"), "there is a place")
	require.Equal(t, []string{"pen", "ann", "bob", "carl"}, n.state.list())
}

// A leader is cut off for longer than its lease, with a request under way. The next leader
// executes the request, and the old one comes back.
func TestSystemLeaderCutOff(t *testing.T) {
	c := newCluster(t, 3, wrapped, once.DefaultLimits())
	i, old := c.leader()
	q := once.Request{ID: "ann", Number: 1}
	c.ask(q, "pen")
	c.cut(i)
	q.Number, q.AckedThrough = 2, 1
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	_, err := old.Proposer.Apply(ctx, q, []byte("ink"))
	require.Truef(t, errors.Is(err, ErrAskAgain) || errors.Is(err, ErrNotDone), "%v", err)
	require.Equal(t, "ink", c.ask(q, "ink"))
	c.connect(i)
	require.Equal(t, "ink", c.ask(q, "ink"))
	c.eventually("the old leader does not follow", func() bool { return len(old.state.list()) == 2 })
	require.Equal(t, []string{"pen", "ink"}, old.state.list())
}

// A node was away, and gets a snapshot while clients write. Then it leads. It must know the
// requests that it has never seen in its log.
func TestSystemSnapshotInstalledUnderLoad(t *testing.T) {
	c := newCluster(t, 3, wrapped, once.DefaultLimits())
	l := load{cluster: c, propose: applyOnce}
	leader, _ := c.leader()
	away := (leader + 1) % 3
	behind := c.nodes[away]
	c.cut(away)
	const clients, requests = 4, 400
	var running sync.WaitGroup
	for i := range clients {
		running.Go(func() { l.client(fmt.Sprint("client", i), requests, 4) })
	}
	c.eventually("the clients do not go on", func() bool { return l.acknowledged.Load() > clients*requests/2 })
	for _, n := range c.nodes {
		c.eventually("a node does not cut its log", func() bool {
			first, err := n.store.FirstIndex()
			return n == behind || err == nil && first > behind.LastIndex()+1
		})
	}
	c.connect(away)
	total := clients * requests
	more := once.Request{ID: "more"} // writes until the snapshot is there, even if the others have finished
	c.eventually("the node gets no snapshot", func() bool {
		more.Number, more.AckedThrough, total = more.Number+1, more.Number, total+1
		c.ask(more, "more")
		return behind.state.restores() > 0
	})
	running.Wait()
	c.eventually("the node does not follow", func() bool { return len(behind.state.list()) == total })

	c.eventually("the node does not lead", func() bool {
		i, _ := c.leader()
		if i != away {
			c.restart(i) // not a transfer: if it fails, hashicorp/raft can hang when it stops
		}
		return i == away
	})
	for i := range clients {
		id := fmt.Sprint("client", i)
		token := fmt.Sprintf("%s.%d", id, requests)
		require.Equal(t, token, c.ask(once.Request{ID: id, Number: requests}, token))
	}
	require.Len(t, behind.state.list(), total)
}

// A program has a log and a snapshot from before it used Wrap.
func TestSystemOldStateIsTaken(t *testing.T) {
	c := newCluster(t, 1, plain, once.DefaultLimits())
	_, n := c.leader()
	for _, token := range []string{"in the snapshot", "in the log"} {
		require.NoError(t, n.Raft.Apply([]byte(token), 0).Error())
		if token == "in the snapshot" {
			require.NoError(t, n.Raft.Snapshot().Error())
		}
	}
	c.wrap = wrapped
	for range 2 { // the second time with a table in the snapshot
		c.restart(0)
		require.Equal(t, "new", c.ask(once.Request{ID: "ann", Number: 1}, "new"))
		_, n = c.leader()
		require.Equal(t, []string{"in the snapshot", "in the log", "new"}, n.state.list())
		require.NoError(t, n.Raft.Snapshot().Error())
	}
}

// hashicorp/raft waits for ever if a command cannot be committed. A Proposer does not.
func TestSystemContextEnds(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	end := make(chan struct{})
	c := newCluster(t, 1, func(f *tokens) raft.FSM { return Wrap(stuck{f, cancel, end}) }, once.DefaultLimits())
	_, n := c.leader()
	_, err := n.Proposer.Apply(ctx, once.Request{ID: "ann", Number: 1}, []byte("pen"))
	close(end)
	require.ErrorIs(t, err, context.Canceled)
	require.ErrorIs(t, err, ErrAskAgain)
	require.Equal(t, "pen", c.ask(once.Request{ID: "ann", Number: 1}, "pen"))
	require.Equal(t, []string{"pen"}, n.state.list())
}

type stuck struct {
	*tokens
	began func()
	until chan struct{}
}

func (f stuck) Apply(l *raft.Log) any {
	f.began()
	<-f.until
	return f.tokens.Apply(l)
}

// request is an entry of a Proposer.
func request(number uint64, at once.Time, command string) *raft.Log {
	return &raft.Log{Data: []byte(command), Extensions: encode(header{Number: number, Time: at}, []byte("ann"))}
}

// If the leader runs without Wrap, its Proposer does not propose a request.
func TestSystemLeaderWithoutWrap(t *testing.T) {
	c := newCluster(t, 1, plain, once.DefaultLimits())
	_, n := c.leader()
	_, err := n.Proposer.Apply(t.Context(), once.Request{ID: "ann", Number: 1}, []byte("pen"))
	require.ErrorIs(t, err, ErrNotDone)
	require.ErrorContains(t, err, "must run with sessions.Wrap(fsm)")
	require.NotContains(t, n.state.list(), "pen")
}

// A follower without Wrap executes every copy. Before the first request, its FSM gets a text
// that says what is wrong.
func TestFollowerWithoutWrap(t *testing.T) {
	with, without := new(tokens), new(tokens)
	f := Wrap(with)
	for _, l := range []*raft.Log{
		{Data: []byte(missing), Extensions: encode(header{Kind: kindLimits}, []byte("{}"))}, request(1, 1, "pen"), request(1, 2, "pen"),
	} {
		f.Apply(l)
		without.Apply(l)
	}
	require.Equal(t, []string{"pen"}, with.list())
	require.Equal(t, []string{missing, "pen", "pen"}, without.list())
}

// The first answer counts, whatever it was.
func TestAnswers(t *testing.T) {
	for name, answer := range map[string]any{
		"bytes": []byte("5"), "no bytes": []byte{}, "an error": errors.New("no money"), "nothing": nil, "another type": 5,
	} {
		f := Wrap(answering{new(tokens), answer})
		first := f.Apply(request(1, 1, "x")).(judged)
		require.Equal(t, once.First, first.verdict)
		f.inner = answering{new(tokens), "executed again"}
		again := f.Apply(request(1, 2, "x")).(judged)
		require.Equal(t, judged{first.result, once.Repeated}, again, name)
		if answer == 5 {
			require.ErrorContains(t, unpack(again.result).(error), "FSM.Apply returned a int")
		} else if err, ok := answer.(error); ok {
			require.EqualError(t, unpack(again.result).(error), err.Error())
		} else {
			require.Equal(t, answer, unpack(again.result), name)
		}
	}
}

type answering struct {
	*tokens
	answer any
}

func (f answering) Apply(*raft.Log) any { return f.answer }

// A snapshot that is damaged is refused before the program's state changes.
func TestDamagedSnapshot(t *testing.T) {
	f := Wrap(new(tokens))
	require.Error(t, f.Restore(io.NopCloser(strings.NewReader(magic+"?"))))
	require.Zero(t, f.inner.(*tokens).restored)
	require.NoError(t, f.Restore(io.NopCloser(bytes.NewBufferString(`["old"]`))))
	require.Equal(t, []string{"old"}, f.inner.(*tokens).list())
}
