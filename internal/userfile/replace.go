package userfile

// A user may have made a file private, shared it with a group, or linked it to another folder. The functions in this
// file write it without changing any of that.

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"raftkv/internal/kv/disk"
)

// NewFileMode is the permissions of a new file, before the umask removes some.
const NewFileMode = 0o666

// Exists reports whether a name is in use, even if only by a link that leads nowhere.
func Exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

// FollowLinks returns the path of the file that a symbolic link leads to, or path itself if it is not a link.
// Unlike [filepath.EvalSymlinks], it also works if that file does not exist yet.
func FollowLinks(path string) string {
	const mostLinks = 40 // links can form a loop, which the system reports when the file is opened
	for range mostLinks {
		target, err := os.Readlink(path)
		if err != nil {
			break
		}
		if !filepath.IsAbs(target) {
			// filepath.Join would cancel a ".." against the folder's name, which is wrong if the folder is a link too.
			dir, _ := filepath.Split(path)
			target = dir + target
		}
		path = target
	}
	return path
}

// CreateLike creates a new file with the same permissions as the file model. If there is no such model, the umask
// decides.
func CreateLike(path, model string) (*os.File, error) {
	const flags = os.O_WRONLY | os.O_CREATE | os.O_EXCL
	info, err := os.Stat(model)
	if errors.Is(err, fs.ErrNotExist) {
		return os.OpenFile(path, flags, NewFileMode)
	}
	if err != nil {
		return nil, err
	}
	file, err := os.OpenFile(path, flags, 0o600) // nobody else may open it before it has its group and its mode
	if err != nil {
		return nil, err
	}
	copyOwner(file, info)
	if err := file.Chmod(info.Mode().Perm()); err != nil {
		return nil, errors.Join(err, file.Close(), os.Remove(path))
	}
	return file, nil
}

// writeLike writes a new file with the same permissions as the file model. If it fails, it leaves no file behind.
func writeLike(path, model string, write func(io.Writer) error) error {
	file, err := CreateLike(path, model)
	if err != nil {
		return err
	}
	if err = finish(file, write(file)); err != nil {
		return errors.Join(err, os.Remove(path))
	}
	return nil
}

// finish closes a file that has been written with the result err. If err is nil, it first syncs the file.
func finish(file *os.File, err error) error {
	if err == nil {
		if err = file.Sync(); disk.Unsupported(err) {
			err = nil
		}
	}
	return errors.Join(err, file.Close())
}

// Replace writes a file atomically: a reader sees either the old file or the new file.
//
// A link can lead into a shared folder in which the user may change that one file, but not create another.
// Replace then has to overwrite the file in place.
func Replace(name string, write func(io.Writer) error) error {
	path := FollowLinks(name)
	dir, base := filepath.Split(path)
	temporary := dir + "." + base + "-" + rand.Text()[:10]
	err := writeLike(temporary, path, write)
	if errors.Is(err, fs.ErrPermission) && path != name {
		return overwriteFile(name, write)
	}
	if err != nil {
		return err
	}
	defer os.Remove(temporary) // the file is gone if the rename has succeeded
	err = disk.Rename(temporary, path)
	if disk.InUse(err) {
		return fmt.Errorf("%w; if a spreadsheet or another program has the file open, close it and run the command again", err)
	}
	return err
}

// overwriteFile writes the file behind a link in place. That can fail halfway, so it keeps a copy until it is done.
func overwriteFile(link string, write func(io.Writer) error) error {
	var text bytes.Buffer
	if err := write(&text); err != nil {
		return err
	}
	previous, err := os.ReadFile(link)
	if errors.Is(err, fs.ErrNotExist) {
		return os.WriteFile(link, text.Bytes(), NewFileMode) // there is nothing to lose
	}
	if err != nil {
		return err
	}
	old, err := keepCopy(link, link, previous)
	if errors.Is(err, fs.ErrPermission) { // the link is in a read-only folder too
		if private, errTemp := os.MkdirTemp("", "raftlab-"); errTemp == nil {
			defer os.Remove(private) // this fails if the copy is still needed
			old, err = keepCopy(filepath.Join(private, filepath.Base(link)), link, previous)
		}
	}
	if err != nil {
		return err
	}
	if err := writeInPlace(link, text.Bytes()); err != nil {
		_ = writeInPlace(link, previous) // afterFailure finds out whether this has restored the file
		return afterFailure(err, link, old, previous)
	}
	return os.Remove(old)
}

// writeInPlace replaces the contents of a file. It truncates the file last, so that on a full disk the previous
// contents still fit.
func writeInPlace(path string, text []byte) error {
	file, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	if _, err = file.Write(text); err == nil {
		err = file.Truncate(int64(len(text)))
	}
	return finish(file, err)
}

// ReplaceAndKeep is like Replace, but first copies the file's previous contents. It returns the name of the copy.
func ReplaceAndKeep(path string, previous []byte, write func(io.Writer) error) (old string, err error) {
	if old, err = keepCopy(path, path, previous); err != nil {
		return "", err
	}
	if err := Replace(path, write); err != nil {
		return "", afterFailure(err, path, old, previous)
	}
	return old, nil
}

// keepCopy writes the previous contents of the file path to the next free name among NAME.old, NAME.old2 and so on,
// and returns that name.
func keepCopy(name, path string, previous []byte) (old string, err error) {
	old = name + ".old"
	for n := 2; Exists(old); n++ {
		old = fmt.Sprint(name, ".old", n)
	}
	err = writeLike(old, path, func(w io.Writer) error {
		_, err := w.Write(previous)
		return err
	})
	if err != nil {
		return "", fmt.Errorf("%s is unchanged, because it cannot be copied first: %w", path, err)
	}
	return old, nil
}

// afterFailure returns the error for a failed write to path. If the file is unchanged, it removes the copy old.
// Otherwise the error names that copy.
func afterFailure(err error, path, old string, previous []byte) error {
	if now, _ := os.ReadFile(path); bytes.Equal(now, previous) {
		return errors.Join(err, os.Remove(old))
	}
	return fmt.Errorf("%w; the previous contents are in %s", err, old)
}
