package server_test

import (
	"errors"
	"io"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/raft"
)

// logLines is a log that a test can read while the server runs.
type logLines struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *logLines) Write(b []byte) (int, error) {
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

func TestNoSnapshotIsLostSilently(t *testing.T) {
	large := func(w io.Writer) error {
		time.Sleep(5 * time.Second)
		_, err := w.Write(make([]byte, 2<<20))
		return err
	}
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
		"automatic fails":      {slowly(errEncoding), automatic, 6 * time.Second, `ERROR .*cannot take a snapshot.*cannot encode`},
		"automatic is stopped": {large, automatic, 0, `INFO .*was dropped.*stopped`},
		"not needed":           {nil, twice, 0, `INFO .*was dropped.*at least as new`},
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
		require.ErrorContains(s, c.TakeSnapshot(raft.Snapshot{Index: 6}, nil), "SaveSnapshot")
		go func() { _ = c.SaveSnapshot(s.Context()) }()
		time.Sleep(time.Second)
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
