package server

import (
	"io"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"raftkv/raft"
	"raftkv/raft/storage"
)

// echo has no state, and answers each command with its text.
type echo struct{}

func (echo) Apply(command []byte) string { return string(command) }
func (echo) Snapshot(w io.Writer) error  { return writeState(w, []string{""}) }
func (echo) Restore(io.Reader) error     { return nil }

func TestEachCallerOfABatchGetsItsOwnResult(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		leads := make(chan struct{})
		s, err := New(Config{
			Raft: raft.Config{ID: 1, Configuration: raft.NewConfiguration(1)}, Storage: storage.NewMapStorage(),
			Observe: func(now raft.Status) {
				if now.State == raft.Leader {
					leads <- struct{}{}
					<-leads // holds the loop, so that its next round takes all commands
				}
			},
		})
		require.NoError(t, err)
		m := newMachine[string](echo{}, 7)
		m.attach(&Node{Server: s})
		m.start()
		s.Start(&link{})
		<-leads
		var callers sync.WaitGroup
		for i := range 20 {
			callers.Go(func() {
				result, err := m.Apply(t.Context(), []byte(strconv.Itoa(i)))
				assert.NoError(t, err)
				assert.Equal(t, strconv.Itoa(i), result)
			})
		}
		synctest.Wait()
		close(leads)
		callers.Wait()
		require.NoError(t, s.Stop())
	})
}
