package grade

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/gofrs/flock"

	"raftkv/internal/userfile"
)

// locks keep a second run away from the outputs, because it would replace this run's marks with those that it has read
// at its start. A run replaces its outputs, so each lock is a file of its own. The system releases it if the run dies.
type locks []*flock.Flock

// add locks an output. A folder that is read-only or does not support locks is no error, because grade must work there.
func (l *locks) add(output string) error {
	// The file behind a link has the lock that all links share, but its folder can be read-only.
	for _, name := range []string{userfile.FollowLinks(output), output} {
		dir, base := filepath.Split(name)
		path := dir + "." + base + ".lock"
		if slices.ContainsFunc(*l, func(held *flock.Flock) bool { return userfile.Same(held.Path(), path) }) {
			continue
		}
		lock := flock.New(path, flock.SetPermissions(userfile.NewFileMode))
		locked, err := lock.TryLock()
		if err != nil {
			continue
		}
		if !locked || !isInPlace(lock) {
			_ = lock.Close()
			return fmt.Errorf("another raftlab grade is writing %s; wait until it has finished", output)
		}
		*l = append(*l, lock)
	}
	return nil
}

// isInPlace reports whether the locked file still has its name. If the run that held it has just removed it, a third
// run could lock a new file of that name.
func isInPlace(lock *flock.Flock) bool {
	held, errHeld := lock.Stat()
	named, errNamed := os.Stat(lock.Path())
	return errHeld == nil && errNamed == nil && os.SameFile(held, named)
}

// release unlocks all outputs and removes the lock files. One that stays behind does no harm.
func (l *locks) release() {
	for _, lock := range *l {
		err := os.Remove(lock.Path())
		_ = lock.Close()
		if err != nil { // Windows removes only a file that nobody has open
			_ = os.Remove(lock.Path())
		}
	}
	*l = nil
}
