package server_test

import (
	"bytes"
	"errors"
	"io"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"raftkv/raft"
)

// logLines is a log that a test can read while the server runs.
type logLines struct {
	mu   sync.Mutex
	text strings.Builder

	delay atomic.Int64 // nanoseconds before each line
}

func (l *logLines) Write(b []byte) (int, error) {
	time.Sleep(time.Duration(l.delay.Load()))
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(b)
}

func (l *logLines) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

// openIdle starts the only server of a site. It returns when the state is at index 6, after five commands.
func (s *site) openIdle(c *counter) *logLines {
	log, config := new(logLines), s.config(1)
	config.Logger = slog.New(slog.NewTextHandler(log, nil))
	s.open(config, c)
	time.Sleep(time.Second)
	s.write(c, 5)
	time.Sleep(time.Second)
	require.EqualValues(s, 6, c.Status().LastApplied)
	return log
}

// slowly returns a snapshot hook that takes much longer than four election timeouts, and then returns err.
func slowly(err error) func(io.Writer) error {
	return func(io.Writer) error {
		time.Sleep(5 * time.Second)
		return err
	}
}

var errEncoding = errors.New("cannot encode the state")

func TestTakeSnapshotAtTheAppliedIndexCallsItsFunction(t *testing.T) {
	inSite(t, 1, func(s *site) {
		c := &counter{snapshot: slowly(nil)}
		s.openIdle(c)
		require.ErrorIs(s, c.TakeSnapshot(raft.Snapshot{Index: 6}, slowly(errEncoding)), errEncoding)

		var backup bytes.Buffer
		var writer sync.WaitGroup
		require.NoError(s, c.TakeSnapshot(raft.Snapshot{Index: 6}, func(w io.Writer) error {
			writer.Go(func() { s.write(c, 1) }) // must wait until the function has returned
			return counterState{c}.Snapshot(io.MultiWriter(w, &backup))
		}))
		require.Equal(s, []byte{7: 5}, backup.Bytes())
		writer.Wait()
		c = s.restart(c, new(counter))
		time.Sleep(time.Second)
		require.Contains(s, []raft.Index{6, 7}, c.Status().SnapshotIndex, "the write can come before the state machine's snapshot")
		require.EqualValues(s, 6, c.n.Load())
	})
}

// A program copies its state, and then asks for the index. Another client's write comes in between.
func TestTakeSnapshotOfAnOlderCopyLosesNoWrite(t *testing.T) {
	inSite(t, 1, func(s *site) {
		c := new(counter)
		s.openIdle(c)
		var older bytes.Buffer
		require.NoError(s, counterState{c}.Snapshot(&older))
		s.write(c, 1)
		time.Sleep(time.Second)
		require.NoError(s, c.TakeSnapshot(raft.Snapshot{Index: c.Status().LastApplied}, func(w io.Writer) error {
			_, err := older.WriteTo(w)
			return err
		}))
		require.Zero(s, older.Len(), "the function was called")
		c = s.restart(c, new(counter))
		time.Sleep(time.Second)
		require.EqualValues(s, 7, c.Status().SnapshotIndex)
		require.EqualValues(s, 6, c.n.Load(), "six writes were acknowledged")
	})
}

// The caller holds the lock of its state, so its function needs no lock. The state machine's Snapshot does.
func TestTakeSnapshotReturnsToACallerThatHoldsTheLockOfTheState(t *testing.T) {
	inSite(t, 1, func(s *site) {
		unlocked := make(chan struct{})
		c := &counter{snapshot: func(io.Writer) error { <-unlocked; return nil }}
		s.openIdle(c)
		require.NoError(s, c.TakeSnapshot(raft.Snapshot{Index: 6}, slowly(nil)))
		close(unlocked)
		time.Sleep(time.Second)
		require.EqualValues(s, 6, c.Status().SnapshotIndex)
	})
}

func TestTakeSnapshotReportsTheStateMachinesErrorAfterASlowFunction(t *testing.T) {
	inSite(t, 1, func(s *site) {
		c := &counter{snapshot: func(io.Writer) error { time.Sleep(time.Millisecond); return errEncoding }}
		s.openIdle(c)
		require.ErrorIs(s, c.TakeSnapshot(raft.Snapshot{Index: 6}, slowly(nil)), errEncoding)
	})
}

// The log is slow, and the snapshot in the background is the last to use it.
func TestStopWaitsForTheReportOfASnapshotInTheBackground(t *testing.T) {
	inSite(t, 1, func(s *site) {
		c := &counter{snapshot: slowly(errEncoding)}
		log := s.openIdle(c)
		require.NoError(s, c.TakeSnapshot(raft.Snapshot{}, nil))
		log.delay.Store(int64(time.Second))
		require.NoError(s, c.Stop())
		require.Contains(s, log.String(), errEncoding.Error())
	})
}

func TestTakeSnapshotWaitsForAShortUseOfTheState(t *testing.T) {
	inSite(t, 1, func(s *site) {
		c := new(counter)
		s.openIdle(c)
		go func() { assert.NoError(s, c.Read(s.Context(), func() { time.Sleep(200 * time.Millisecond) })) }()
		time.Sleep(100 * time.Millisecond)
		require.ErrorIs(s, c.TakeSnapshot(raft.Snapshot{Index: 6}, slowly(errEncoding)), errEncoding)
	})
}

func TestAnyOtherTakeSnapshotStoresTheMachinesOwn(t *testing.T) {
	wrong := func(io.Writer) error { return errors.New("the caller's function was called") }
	for index, write := range map[raft.Index]func(io.Writer) error{5: wrong, 6: nil, 7: wrong} {
		inSite(t, 1, func(s *site) {
			failure := errEncoding
			c := &counter{snapshot: func(io.Writer) error { return failure }}
			s.openIdle(c)
			require.ErrorIs(s, c.TakeSnapshot(raft.Snapshot{Index: index}, write), errEncoding)
			failure = nil
			require.NoError(s, c.TakeSnapshot(raft.Snapshot{Index: index}, write))
			time.Sleep(time.Second)
			require.EqualValues(s, 6, c.Status().SnapshotIndex)
		})
	}
}

func TestNoSnapshotIsLostSilently(t *testing.T) {
	large := func(w io.Writer) error {
		time.Sleep(5 * time.Second)
		_, err := w.Write(make([]byte, 2<<20))
		return err
	}
	inBackground := func(s *site, c *counter) { require.NoError(s, c.TakeSnapshot(raft.Snapshot{}, nil)) }
	automatic := func(s *site, c *counter) { s.write(c, 4) }
	twice := func(s *site, c *counter) {
		require.NoError(s, errors.Join(c.SaveSnapshot(s.Context()), c.SaveSnapshot(s.Context())))
	}
	for name, tc := range map[string]struct {
		snapshot   func(io.Writer) error
		take       func(*site, *counter)
		beforeStop time.Duration
		want       string
	}{
		"background fails":      {slowly(errEncoding), inBackground, 6 * time.Second, `ERROR .*was not stored.*cannot encode`},
		"background is stopped": {large, inBackground, 0, `INFO .*was dropped.*stopped`},
		"automatic fails":       {slowly(errEncoding), automatic, 6 * time.Second, `ERROR .*cannot take a snapshot.*cannot encode`},
		"automatic is stopped":  {large, automatic, 0, `INFO .*was dropped.*stopped`},
		"not needed":            {nil, twice, 0, `INFO .*was dropped.*at least as new`},
	} {
		t.Run(name, func(t *testing.T) {
			inSite(t, 1, func(s *site) {
				c := &counter{snapshot: tc.snapshot}
				log := s.openIdle(c)
				tc.take(s, c)
				time.Sleep(tc.beforeStop)
				require.NoError(s, c.Stop())
				require.Regexp(s, tc.want, log.String())
				require.Error(s, c.TakeSnapshot(raft.Snapshot{Index: 6}, nil))
			})
		})
	}
}

func TestStopWaitsForASmallSnapshot(t *testing.T) {
	inSite(t, 1, func(s *site) {
		c := &counter{snapshot: slowly(nil)}
		s.openIdle(c)
		require.NoError(s, c.TakeSnapshot(raft.Snapshot{}, nil))
		c = s.restart(c, new(counter))
		require.EqualValues(s, 6, c.Status().SnapshotIndex)
	})
}

// The state is free for a moment between the snapshot at index 10 and the command at index 11.
func TestReadWaitsForTheLastCommittedCommand(t *testing.T) {
	inSite(t, 1, func(s *site) {
		c := &counter{snapshot: slowly(nil)}
		s.openIdle(c)
		s.write(c, 4)
		_, _, err := c.Submit(s.Context(), []byte("+1"))
		require.NoError(s, err)
		time.Sleep(time.Second)
		require.NoError(s, c.Read(s.Context(), func() { require.EqualValues(s, 10, c.n.Load()) }))
	})
}

func TestATightDiskKeepsNoTrailingEntries(t *testing.T) {
	for limit, keeps := range map[int64]bool{100 << 20: false, 200 << 20: true} {
		inSite(t, 1, func(s *site) {
			s.disks[1].SetLimit(limit)
			c, config := new(counter), s.config(1)
			config.SegmentBytes, config.TrailingBytes = 4<<10, 1<<20
			s.open(config, c)
			time.Sleep(time.Second)
			s.write(c, 300)
			require.NoError(s, c.SaveSnapshot(s.Context()))
			time.Sleep(time.Second)
			log, _ := c.DiskBytes()
			require.Equal(s, keeps, log > 2*uint64(config.SegmentBytes), log)
			c = s.restart(c, new(counter))
			time.Sleep(time.Second)
			require.EqualValues(s, 300, c.n.Load())
		})
	}
}
