package olddata

import "raftkv/raft/storage"

// unsyncedFS uses the real files, but skips the syncs, which would take almost half of a test's time. These tests
// never cut the power, so a sync cannot change what they read. The tests of raft/storage cover syncing,
// including how it detects a removed or replaced segment.
type unsyncedFS struct{ storage.OSFS }

func (unsyncedFS) SyncDir(string) error { return nil }

func (fs unsyncedFS) Open(name string) (storage.File, error) {
	return unsynced(fs.OSFS.Open(name))
}

func (fs unsyncedFS) OpenWrite(name string) (storage.File, error) {
	return unsynced(fs.OSFS.OpenWrite(name))
}

func (fs unsyncedFS) Create(name string) (storage.File, error) {
	return unsynced(fs.OSFS.Create(name))
}

func unsynced(file storage.File, err error) (storage.File, error) {
	if err != nil {
		return nil, err
	}
	return unsyncedFile{file}, nil
}

type unsyncedFile struct{ storage.File }

func (unsyncedFile) Sync() error { return nil }
