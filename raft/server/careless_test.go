package server_test

import (
	"bufio"
	"io"
	"os"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/raft"
	"raftkv/raft/server"
	"raftkv/raft/storage"
)

// The tests in this file give each writer of the package to code that ignores write errors.

// carelessBytes is more than the megabyte that Stop waits for.
const carelessBytes = 2 << 20

// writeCarelessly writes carelessBytes, and calls halfway in the middle. It always returns nil.
func writeCarelessly(w io.Writer, halfway func()) error {
	out := bufio.NewWriter(w)
	defer out.Flush()
	half := make([]byte, carelessBytes/2)
	_, _ = out.Write(half)
	halfway()
	_, _ = out.Write(half)
	return nil
}

// careless is a counter whose snapshot is the count, followed by the bytes of writeCarelessly.
type careless struct {
	counterState
	halfway func()
}

func (c careless) Snapshot(w io.Writer) error {
	_ = c.counterState.Snapshot(w)
	return writeCarelessly(w, c.halfway)
}

func (s *site) openCareless(config server.NodeConfig, halfway func(*counter)) *counter {
	c := new(counter)
	var err error
	c.Machine, err = server.OpenMachine(config, careless{counterState{c}, func() { halfway(c) }}, 10)
	require.NoError(s, err)
	s.Cleanup(func() { _ = c.Stop() })
	time.Sleep(time.Second)
	s.write(c, 5)
	return c
}

// requireNoSnapshot stops a server, and checks that it has stored no snapshot, and gets its state back from the log.
func (s *site) requireNoSnapshot(c *counter) {
	require.NoError(s, c.Stop())
	stored, err := storage.Peek("data", s.disks[1])
	require.NoError(s, err)
	require.Zero(s, stored.Snapshot.Index, "an incomplete snapshot was stored")
	next := s.restart(c, new(counter))
	time.Sleep(time.Second)
	require.Equal(s, c.n.Load(), next.n.Load())
}

func TestStopStoresNoPartOfACarelessSnapshot(t *testing.T) {
	for name, begin := range map[string]func(*site, *counter){
		"periodic":     func(s *site, c *counter) { s.write(c, 4) },
		"SaveSnapshot": func(s *site, c *counter) { require.ErrorIs(s, c.SaveSnapshot(s.Context()), server.ErrStopped) },
	} {
		t.Run(name, func(t *testing.T) {
			inSite(t, 1, func(s *site) {
				c := s.openCareless(s.config(1), stopHalfway)
				begin(s, c)
				<-c.Done()
				s.requireNoSnapshot(c)
			})
		})
	}
}

// stopHalfway returns when Stop has begun to wait for the snapshot.
func stopHalfway(c *counter) {
	time.AfterFunc(time.Millisecond, func() { _ = c.Stop() }) // requireNoSnapshot checks the error
	<-c.Done()
}

// brieflyFull is a disk on which one write to a snapshot fails after full has been set. Later writes succeed.
type brieflyFull struct {
	storage.FS
	full atomic.Bool
}

func (d *brieflyFull) Create(name string) (storage.File, error) {
	f, err := d.FS.Create(name)
	if err != nil || filepath.Base(name) != "snapshot-taken.tmp" {
		return f, err
	}
	return brieflyFullFile{f, d}, nil
}

type brieflyFullFile struct {
	storage.File
	disk *brieflyFull
}

func (f brieflyFullFile) WriteAt(b []byte, offset int64) (int, error) {
	if f.disk.full.Swap(false) {
		return 0, os.NewSyscallError("write", syscall.ENOSPC)
	}
	return f.File.WriteAt(b, offset)
}

func TestMachineStoresNoCarelessSnapshotOnAFullDisk(t *testing.T) {
	inSite(t, 1, func(s *site) {
		config := s.config(1)
		disk := &brieflyFull{FS: config.FS}
		config.FS = disk
		c := s.openCareless(config, func(*counter) { disk.full.Store(true) })
		require.ErrorIs(s, c.SaveSnapshot(s.Context()), syscall.ENOSPC)
		s.requireNoSnapshot(c)
	})
}

func TestNodeStoresNoCarelessSnapshot(t *testing.T) {
	for name, c := range map[string]struct {
		halfway func(*server.Node, *brieflyFull)
		want    error
	}{
		"the disk is full": {func(_ *server.Node, disk *brieflyFull) { disk.full.Store(true) }, syscall.ENOSPC},
		"the node stops":   {func(n *server.Node, _ *brieflyFull) { _ = n.Stop() }, storage.ErrClosed},
	} {
		t.Run(name, func(t *testing.T) {
			inSite(t, 1, func(s *site) {
				config, commits := s.config(1), make(chan raft.CommitEntry)
				disk := &brieflyFull{FS: config.FS}
				config.FS, config.CommitChan = disk, commits
				node, err := server.Open(config)
				require.NoError(s, err)
				s.Cleanup(func() { require.NoError(s, node.Stop()) })
				err = node.TakeSnapshot(raft.Snapshot{Index: (<-commits).Index}, func(w io.Writer) error {
					return writeCarelessly(w, func() { c.halfway(node, disk) })
				})
				require.ErrorIs(s, err, c.want)
				stored, err := storage.Peek(config.Dir, disk)
				require.NoError(s, err)
				require.Zero(s, stored.Snapshot.Index)
			})
		})
	}
}
