package kvclient

import (
	"context"
	stdjson "encoding/json"
	"io"
	"net/http"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-json-experiment/json"
	"github.com/stretchr/testify/require"

	"raftkv/api"
)

// wipedServer is a lone server that can become another cluster. It applies every write, and gives every key
// version 1. So in the new cluster, the token of an old lock is that of another holder.
type wipedServer struct {
	mu      sync.Mutex
	cluster string
	written []string // the paths of the writes that this cluster has applied
	losing  bool     // the responses to writes are lost
}

func withWipedServer(t *testing.T, test func(t *testing.T, s *wipedServer, c *KVClient)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		s := &wipedServer{cluster: "old"}
		c, _ := servePipes(t, s.serve, "a:1")
		test(t, s, c)
	})
}

func (s *wipedServer) serve(w http.ResponseWriter, r *http.Request) {
	_, _ = io.Copy(io.Discard, r.Body)
	s.mu.Lock()
	defer s.mu.Unlock()
	w.Header().Set(api.HeaderCluster, s.cluster)
	switch wanted := r.Header.Get(api.HeaderCluster); {
	case wanted != "" && wanted != s.cluster:
		writeAnswer(w, api.Refuse(api.StatusNotLeader, "this server belongs to another cluster"))
	case r.URL.Path == api.PathSession, r.URL.Path == api.PathSessionClose:
		writeAnswer(w, &api.SessionResponse{RespStatus: api.StatusOK, Outcome: api.OutcomeApplied, ClientID: "ann"})
	case r.URL.Path == api.PathGet:
		writeAnswer(w, &api.GetResponse{RespStatus: api.StatusOK, Outcome: api.OutcomeApplied, KeyFound: true, Value: s.cluster})
	default:
		s.written = append(s.written, r.URL.Path)
		if s.losing {
			panic(http.ErrAbortHandler)
		}
		writeAnswer(w, &api.PutResponse{RespStatus: api.StatusOK, Outcome: api.OutcomeApplied, Version: 1})
	}
}

func (s *wipedServer) wipe() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.cluster, s.written, s.losing = "new", nil, false
}

func (s *wipedServer) loseResponses() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.losing = true
}

func (s *wipedServer) writes() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.written
}

func TestLockEndsAsSoonAsTheClientMoves(t *testing.T) {
	withWipedServer(t, func(t *testing.T, s *wipedServer, c *KVClient) {
		l := mustLock(t, c)
		s.wipe()
		requireUses(t, c, "new")
		synctest.Wait()
		require.ErrorIs(t, context.Cause(l.Context()), ErrLockLost)
		require.ErrorContains(t, context.Cause(l.Context()), "belongs to cluster old")
		require.EqualError(t, l.Unlock(t.Context()), context.Cause(l.Context()).Error())
	})
}

// lockUse does something that is only safe while l is held.
type lockUse func(ctx context.Context, c *KVClient, l *Lock) error

// savedCheck saves a transaction with the lock's check, loads it again and sends it.
func savedCheck(save func([]Write) ([]byte, error), load func([]byte, *[]Write) error) lockUse {
	return func(ctx context.Context, c *KVClient, l *Lock) error {
		saved, err := save([]Write{l.Check(), {Op: OpPut, Key: "k"}})
		if err != nil {
			return err
		}
		var loaded []Write
		if err := load(saved, &loaded); err != nil {
			return err
		}
		_, err = c.Txn(ctx, loaded)
		return err
	}
}

func TestLockDoesNotReachAnotherCluster(t *testing.T) {
	put := Write{Op: OpPut, Key: "k"}
	uses := map[string]lockUse{
		"renewal": func(_ context.Context, _ *KVClient, l *Lock) error {
			time.Sleep(lockTTL)
			return context.Cause(l.Context())
		},
		"check": func(ctx context.Context, c *KVClient, l *Lock) error {
			_, err := c.Txn(ctx, []Write{put, l.Check()})
			return err
		},
		"check with an idempotency key": func(ctx context.Context, c *KVClient, l *Lock) error {
			_, err := c.Txn(ctx, []Write{l.Check(), put}, WithIdempotencyKey("once"))
			return err
		},
		"check that was saved as JSON": savedCheck(
			func(writes []Write) ([]byte, error) { return json.Marshal(writes) },
			func(saved []byte, writes *[]Write) error { return json.Unmarshal(saved, writes) },
		),
		"check that was saved with encoding/json": savedCheck(
			func(writes []Write) ([]byte, error) { return stdjson.Marshal(writes) },
			func(saved []byte, writes *[]Write) error { return stdjson.Unmarshal(saved, writes) },
		),
		"unlock": func(ctx context.Context, _ *KVClient, l *Lock) error { return l.Unlock(ctx) },
	}
	for name, use := range uses {
		t.Run(name, func(t *testing.T) {
			withWipedServer(t, func(t *testing.T, s *wipedServer, c *KVClient) {
				l := mustLock(t, c)
				s.wipe()
				require.ErrorIs(t, use(t.Context(), c, l), ErrLockLost)
				require.Empty(t, s.writes())
				requireUses(t, c, "new")
			})
		})
	}
}

// The queue sends the writes of concurrent calls in one batch, whichever cluster their locks belong to.
func TestUnlockDoesNotReachAnotherClusterInABatch(t *testing.T) {
	withWipedServer(t, func(t *testing.T, s *wipedServer, c *KVClient) {
		unlockIn := func(cluster string) Write {
			return Write{Op: OpDelete, Key: "lock", IfVersion: new(uint64(1)), LockCluster: cluster}
		}
		s.wipe()
		results := c.Batch(t.Context(), []Write{{Op: OpPut, Key: "k"}, unlockIn("new"), unlockIn("old")})
		require.NoError(t, results[0].Err)
		require.NoError(t, results[1].Err)
		require.ErrorIs(t, results[2].Err, ErrLockLost)
		require.Equal(t, []string{api.PathPut, api.PathDelete}, s.writes())
	})
}

func TestCheckedWriteThatTheOldClusterMayHaveAppliedStaysUnknown(t *testing.T) {
	withWipedServer(t, func(t *testing.T, s *wipedServer, c *KVClient) {
		l := mustLock(t, c)
		s.loseResponses()
		time.AfterFunc(time.Second, s.wipe)
		_, err := c.Txn(t.Context(), []Write{l.Check(), {Op: OpPut, Key: "k"}})
		require.ErrorAs(t, err, new(*UnknownError))
		require.NotErrorIs(t, err, ErrConditionFailed)
		require.Empty(t, s.writes())
	})
}

func TestLockThatIsTakenDuringAMoveBelongsToTheNewCluster(t *testing.T) {
	withWipedServer(t, func(t *testing.T, s *wipedServer, c *KVClient) {
		requireUses(t, c, "old")
		s.loseResponses()
		time.AfterFunc(time.Second, s.wipe)
		l := mustLock(t, c)
		require.Equal(t, []string{api.PathPut}, s.writes())
		time.Sleep(2 * lockTTL)
		require.NoError(t, l.Context().Err())
		require.NoError(t, l.Unlock(t.Context()))
	})
}
