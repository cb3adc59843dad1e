package grade

// The outputs belong to the teacher, who may have made them private, shared them with a group, or linked them to
// another folder. The functions in this file write them without changing any of that.

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"raftkv/internal/kv/disk"
)

// New files and folders get these permissions, less those that the umask removes.
const (
	newFileMode   = 0o666
	newFolderMode = 0o777
)

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

func readIfThere(path string) ([]byte, error) {
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return text, err
}

// followLinks returns the path of the file that a symbolic link leads to, or path itself if it is not a link.
// Unlike [filepath.EvalSymlinks], it also works if that file does not exist yet.
func followLinks(path string) string {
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

// createLike creates a new file with the same permissions as the file model. If there is no such model, the umask
// decides.
func createLike(path, model string) (*os.File, error) {
	const flags = os.O_WRONLY | os.O_CREATE | os.O_EXCL
	info, err := os.Stat(model)
	if errors.Is(err, fs.ErrNotExist) {
		return os.OpenFile(path, flags, newFileMode)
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
	file, err := createLike(path, model)
	if err != nil {
		return err
	}
	if err = write(file); err == nil {
		if err = file.Sync(); disk.Unsupported(err) {
			err = nil
		}
	}
	if err = errors.Join(err, file.Close()); err != nil {
		return errors.Join(err, os.Remove(path))
	}
	return nil
}

// replaceFile writes a file atomically: a reader sees either the old file or the new file.
//
// A link can lead into a shared folder in which the teacher may change that one file, but not create another.
// replaceFile then has to overwrite the file in place.
func replaceFile(name string, write func(io.Writer) error) error {
	path := followLinks(name)
	dir, base := filepath.Split(path)
	temporary := dir + "." + base + "-" + rand.Text()[:10]
	err := writeLike(temporary, path, write)
	if errors.Is(err, fs.ErrPermission) && path != name {
		var text bytes.Buffer
		if err := write(&text); err != nil {
			return err
		}
		return os.WriteFile(path, text.Bytes(), newFileMode)
	}
	if err != nil {
		return err
	}
	defer os.Remove(temporary) // the file is gone if the rename has succeeded
	err = disk.Rename(temporary, path)
	if disk.InUse(err) {
		return fmt.Errorf("%w; if a spreadsheet has the file open, close it and run the command again", err)
	}
	return err
}

// replaceAndKeep is like replaceFile, but first copies the file's previous contents to the next free name among
// PATH.old, PATH.old2 and so on. It returns that name.
func replaceAndKeep(path string, previous []byte, write func(io.Writer) error) (old string, err error) {
	old = path + ".old"
	for n := 2; exists(old); n++ {
		old = fmt.Sprint(path, ".old", n)
	}
	err = writeLike(old, path, func(w io.Writer) error {
		_, err := w.Write(previous)
		return err
	})
	if err != nil {
		return "", fmt.Errorf("%s is unchanged, because it cannot be copied first: %w", path, err)
	}
	if err := replaceFile(path, write); err != nil {
		if now, _ := os.ReadFile(path); bytes.Equal(now, previous) {
			return "", errors.Join(err, os.Remove(old)) // the file is unchanged, so it needs no copy
		}
		return "", fmt.Errorf("%w; the previous contents are in %s", err, old)
	}
	return old, nil
}

var oldEnding = regexp.MustCompile(`\.old\d*$`)

// isCopyOfOutput reports whether a file is named like a copy that replaceAndKeep has made, either of one of the
// outputs or of another table, such as last week's.
func isCopyOfOutput(file fs.DirEntry, outputs []string) bool {
	original := oldEnding.ReplaceAllString(file.Name(), "")
	if file.IsDir() || original == file.Name() {
		return false
	}
	if slices.ContainsFunc(outputs, func(output string) bool { return filepath.Base(output) == original }) {
		return true
	}
	_, isUpload := parseUpload(file.Name()) // a student gets a row for any upload
	return !isUpload && strings.EqualFold(filepath.Ext(original), ".csv")
}
