package kvclient

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/api"
)

// muted is a cluster that applies all writes. Until speaks is set, it does not answer writes of the key
// "mute". It answers a write of the key "slow" after half a second.
type muted struct {
	*fakeCluster
	client *KVClient
	speaks atomic.Bool
}

func withMuted(t *testing.T, test func(*testing.T, *muted)) {
	synctest.Test(t, func(t *testing.T) {
		m := &muted{fakeCluster: newFakeCluster()}
		m.client = scripted(t, func(ctx context.Context, _ string, op operation) attempt {
			a := m.try(op)
			if strings.Contains(string(op.body), "mute") && !m.speaks.Load() {
				<-ctx.Done()
				return lost()
			}
			if strings.Contains(string(op.body), "slow") {
				sleep(ctx, 500*time.Millisecond)
			}
			return a
		})
		test(t, m)
	})
}

// inBackground begins a call, and returns when the call waits.
func inBackground(call func() error) <-chan error {
	ended := make(chan error, 1)
	go func() { ended <- call() }()
	synctest.Wait()
	return ended
}

func (m *muted) append(ctx context.Context, key string) <-chan error {
	return inBackground(func() error { return errOf(m.client.Append(ctx, key, "x")) })
}

func (m *muted) resume(t *testing.T, err error) <-chan error {
	var unknown *UnknownError
	require.ErrorAs(t, err, &unknown)
	return inBackground(func() error { return errOf(m.client.Resume(t.Context(), unknown.Identity(), unknown.Write)) })
}

func TestQueuedWriteDoesNotAcknowledgeAnUnknownOne(t *testing.T) {
	withMuted(t, func(t *testing.T, m *muted) {
		unknown := m.append(within(t, time.Millisecond), "mute")
		require.NoError(t, <-m.append(t.Context(), "queued"))
		require.Equal(t, 2, m.count(api.PathAppend), "the client had no need to send the unknown write again")
		m.speaks.Store(true)
		require.NoError(t, <-m.resume(t, <-unknown))
		require.Equal(t, "x", m.value("mute"))
	})
}

// Write 3 must acknowledge write 2, and so also write 1, whose caller resumes it much later.
func TestResumeBesideAHeldBackWrite(t *testing.T) {
	for name, put := range map[string]func(context.Context, *KVClient, string) error{"Put": waysToPut["Put"], "Batch": waysToPut["Batch"]} {
		withMuted(t, func(t *testing.T, m *muted) {
			first := m.append(within(t, 500*time.Millisecond), "mute")
			second := <-m.append(within(t, 100*time.Millisecond), "mute 2")
			m.speaks.Store(true)
			require.NoError(t, put(t.Context(), m.client, "third"), name)
			sleep(t.Context(), time.Hour)
			require.NoError(t, <-m.resume(t, <-first), name)
			require.Equal(t, "x", m.value("mute"), name)
			require.ErrorContains(t, <-m.resume(t, second), "StaleRequest", name)
		})
	}
}

func TestClientResumesOnlyWhileAWriteWaits(t *testing.T) {
	withMuted(t, func(t *testing.T, m *muted) {
		first := m.append(within(t, 500*time.Millisecond), "mute")
		require.Error(t, <-m.append(within(t, 100*time.Millisecond), "mute 2"))
		require.ErrorContains(t, <-m.append(within(t, time.Second), "held"), "not sent")
		sent := m.count(api.PathAppend)
		sleep(t.Context(), time.Hour)
		require.Equal(t, sent, m.count(api.PathAppend))
		m.speaks.Store(true)
		require.NoError(t, <-m.resume(t, <-first))
	})
}

func TestNewWriteWaitsForAResumeInProgress(t *testing.T) {
	withMuted(t, func(t *testing.T, m *muted) {
		resumed := m.resume(t, <-m.append(within(t, time.Millisecond), "mute"))
		m.speaks.Store(true)
		require.NoError(t, <-m.append(t.Context(), "new"))
		require.NoError(t, <-resumed)
	})
}

func TestWaitingLockDoesNotAcknowledgeAnUnknownWrite(t *testing.T) {
	withMuted(t, func(t *testing.T, m *muted) {
		free, send := make(chan struct{}), m.client.send
		m.client.send = func(ctx context.Context, endpoint string, op operation) attempt {
			switch {
			case op.path == api.PathWatch:
				<-free
				return watched("absent")
			case op.path == api.PathPut && !m.speaks.Load():
				return refuse(api.StatusConditionFailed)
			}
			return send(ctx, endpoint, op)
		}
		locked := inBackground(func() error { return errOf(m.client.Lock(t.Context(), "lock", "", time.Minute)) })
		unknown := <-m.append(within(t, time.Millisecond), "mute")
		m.speaks.Store(true)
		close(free)
		require.NoError(t, <-locked)
		require.NoError(t, <-m.resume(t, unknown))
	})
}

func TestResolvedWriteDelaysNobody(t *testing.T) {
	withMuted(t, func(t *testing.T, m *muted) {
		slow := m.append(t.Context(), "slow")
		unknown := <-m.append(within(t, 100*time.Millisecond), "mute")
		held := m.append(t.Context(), "held")
		require.Empty(t, held)
		m.speaks.Store(true)
		require.NoError(t, <-m.resume(t, unknown))
		require.NoError(t, <-held)
		require.Empty(t, slow, "the older write is still open")
	})
}

// An attempt of the unknown write can still arrive, so the held write must wait until it can acknowledge that write.
func TestResumeThatLearnsNothingReleasesNoWrite(t *testing.T) {
	withMuted(t, func(t *testing.T, m *muted) {
		slow := m.append(t.Context(), "slow")
		var unknown *UnknownError
		require.ErrorAs(t, <-m.append(within(t, 100*time.Millisecond), "mute"), &unknown)
		held := m.append(t.Context(), "held")
		_, err := m.client.Resume(within(t, 100*time.Millisecond), unknown.Identity(), unknown.Write)
		require.ErrorAs(t, err, &unknown)
		synctest.Wait()
		require.Empty(t, m.value("held"))
		require.NoError(t, <-slow)
		require.NoError(t, <-held)
	})
}

// A held write waits for two unknown writes, so the client resumes the first itself, and gets no answer.
// If the caller resolves either of them, the held write does not wait for that answer.
func TestResumeEndsTheClientsOwnResume(t *testing.T) {
	for name, put := range map[string]func(context.Context, *KVClient, string) error{"Put": waysToPut["Put"], "Batch": waysToPut["Batch"]} {
		for resolved := range 2 {
			withMuted(t, func(t *testing.T, m *muted) {
				first := m.append(within(t, 500*time.Millisecond), "mute")
				second := <-m.append(within(t, 100*time.Millisecond), "mute 2")
				held := inBackground(func() error { return put(t.Context(), m.client, "held") })
				unknown := []error{<-first, second}
				sleep(t.Context(), 10*time.Millisecond)
				require.Empty(t, held, name)

				m.speaks.Store(true)
				require.NoError(t, <-m.resume(t, unknown[resolved]), name)
				require.Len(t, held, 1, "%s still waits after write %d was resolved", name, resolved)
				require.NoError(t, <-held, name)
			})
		}
	}
}

// Another session has an equal write under the same number. Its result says nothing about this session.
func TestResumeOfAnotherSessionResolvesNothingHere(t *testing.T) {
	withMuted(t, func(t *testing.T, m *muted) {
		own := <-m.append(within(t, time.Millisecond), "mute")
		var unknown *UnknownError
		require.ErrorAs(t, own, &unknown)
		m.speaks.Store(true)
		require.NoError(t, <-m.resume(t, own))

		other := unknown.Identity()
		var err error
		other.ClientID, err = m.client.register(t.Context())
		require.NoError(t, err)
		require.NoError(t, errOf(m.client.Resume(t.Context(), other, unknown.Write)))
		require.Equal(t, "xx", m.value("mute"))
	})
}

// The client's own resume ends with the held write. The caller of the first write can still resume it.
func TestInterruptedOwnResumeAcknowledgesNothing(t *testing.T) {
	withMuted(t, func(t *testing.T, m *muted) {
		first := m.append(within(t, 500*time.Millisecond), "mute")
		require.Error(t, <-m.append(within(t, 100*time.Millisecond), "mute 2"))
		gone := m.append(within(t, time.Second), "gone")
		waits := inBackground(func() error { return m.client.Batch(t.Context(), appends(1))[0].Err })
		require.ErrorContains(t, <-gone, "not sent")
		synctest.Wait()
		require.Empty(t, waits, "the write must not acknowledge the first one before its result is known")
		m.speaks.Store(true)
		require.NoError(t, <-waits)
		require.NoError(t, <-m.resume(t, <-first))
	})
}

// If the cluster will never tell how a write has ended, a held write goes on.
func TestHeldWriteGoesOnIfTheOwnResumeIsRefused(t *testing.T) {
	withMuted(t, func(t *testing.T, m *muted) {
		send, refusals := m.client.send, 0
		m.client.send = func(ctx context.Context, endpoint string, op operation) attempt {
			if m.speaks.Load() && strings.Contains(string(op.body), "mute") {
				refusals++
				sleep(ctx, time.Second)
				return refuse(api.StatusBadRequest)
			}
			return send(ctx, endpoint, op)
		}
		m.append(within(t, 500*time.Millisecond), "mute")
		require.Error(t, <-m.append(within(t, 100*time.Millisecond), "mute 2"))
		m.speaks.Store(true)
		require.NoError(t, <-m.append(within(t, time.Minute), "held"))
		require.LessOrEqual(t, refusals, 2)
	})
}

func TestUnknownWriteIsRememberedAsItWasSent(t *testing.T) {
	version, least := uint64(1), int64(2)
	kept := Write{Op: OpAdd, Key: "k", IfVersion: &version, Min: &least}.clone()
	version, least = 0, 0
	require.Equal(t, Write{Op: OpAdd, Key: "k", IfVersion: new(uint64(1)), Min: new(int64(2))}, kept)
}

// A copy of an unknown write is still in the network when its caller gives up the lock.
func TestNoWriteLandsAfterUnlock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, delayed := newFakeCluster(), make(chan operation, 1)
		c := scripted(t, func(ctx context.Context, _ string, op operation) attempt {
			if op.path != api.PathAppend {
				return f.try(op)
			}
			delayed <- op
			<-ctx.Done()
			return lost()
		})
		lock, err := c.Lock(t.Context(), "lock", "", time.Minute)
		require.NoError(t, err)
		require.ErrorAs(t, errOf(c.Append(within(t, time.Millisecond), "guarded", "x")), new(*UnknownError))
		require.NoError(t, lock.Unlock(t.Context()))
		require.Equal(t, api.StatusStaleRequest, f.try(<-delayed).status())
		require.Empty(t, f.value("guarded"))
	})
}

// The cluster has accepted a batch, but the client cannot read the results. A refusal of the retry says
// nothing about the batch.
func TestUnreadableResultInABatchIsUnknown(t *testing.T) {
	for _, way := range []string{"Batch", "Put whose batch is split"} {
		synctest.Test(t, func(t *testing.T) {
			f := newFakeCluster()
			c := scripted(t, func(ctx context.Context, _ string, op operation) attempt {
				sleep(ctx, time.Millisecond)
				if f.count(api.PathBatch) > 0 {
					return refuse(api.StatusNotLeader)
				}
				a := f.try(op)
				if batch, ok := a.answer.(*api.BatchResponse); ok {
					batch.Results = nil
				}
				return a
			})
			require.NoError(t, errOf(c.Put(t.Context(), "opens the session", "")))
			synctest.Wait()
			require.ErrorAs(t, waysToPut[way](within(t, time.Second), c, "v"), new(*UnknownError), way)
			require.Equal(t, "v", f.value("k"), way)
		})
	}
}
