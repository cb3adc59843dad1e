package storage_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/raft/storage"
	"raftkv/raft/storage/simdisk"
)

// busyLife is a run of a server that does not wait for Compact. After each removal of a file, and
// before that removal is durable, the server takes its next step.
type busyLife struct {
	*simdisk.Disk
	s storage.Storage

	left     []step
	done     twin
	possible []twin // the states that a restart may find
	within   int    // how many steps ran within a Compact
}

func (l *busyLife) Remove(name string) error {
	if err := l.Disk.Remove(name); err != nil {
		return err
	}
	if l.s == nil || len(l.left) == 0 || l.left[0].name == "compact" {
		return nil
	}
	l.within++
	return l.next()
}

func (l *busyLife) next() error {
	p := l.left[0]
	l.left, l.possible = l.left[1:], p.outcomes(l.done)
	l.done = p.done(l.done)
	if err := p.do(l.s); err != nil {
		l.left = nil // a failed step removes its temporary file
		return err
	}
	l.possible = []twin{l.done}
	return nil
}

func liveBusily(disk *simdisk.Disk) (*busyLife, error) {
	l := &busyLife{Disk: disk, left: life, possible: []twin{{}}}
	o := options(disk)
	o.FS = l
	s, err := openChecked(o)
	if err != nil {
		return l, err
	}
	for l.s = s; err == nil && len(l.left) > 0; {
		err = l.next()
	}
	return l, err
}

func TestPowerLossWhileTheServerGoesOnBesideCompact(t *testing.T) {
	t.Parallel()
	whole, err := liveBusily(newDisk(1))
	require.NoError(t, err)
	require.Greater(t, whole.within, 5)

	run := func(disk *simdisk.Disk) error {
		_, err := liveBusily(disk)
		return err
	}
	atEveryOperation(t, run, 4, func(t *testing.T, disk *simdisk.Disk, n int) {
		disk.CrashAfter(n)
		l, err := liveBusily(disk)
		require.ErrorIs(t, err, simdisk.ErrPowerOff)
		disk.Crash()
		recoverAndLive(t, disk, l.possible)
	})
}
