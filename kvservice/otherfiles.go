package kvservice

import (
	"bytes"
	"fmt"
)

const (
	compressedFile = "it is compressed or an archive (%s); unpack it first"
	errorAnswer    = "it is an error response saved by a failed download; use another backup, or make one with `raftkv snapshot save FILE`"
)

// otherFiles are the files that operators mistake for a backup, by the bytes at an offset.
var otherFiles = []struct {
	at          int
	magic, what string
}{
	{0, "raftkvsn", "it is a server's own snapshot; leave it in a directory under its original name, " +
		"and make a backup from it with `raftkv snapshot save FILE --data DIR`"},
	{0, "raftkvlg", "it is part of a server's log; make a backup from its directory with `raftkv snapshot save FILE --data DIR`"},
	{0, "\x1f\x8b", fmt.Sprintf(compressedFile, "gzip")},
	{0, "\x28\xb5\x2f\xfd", fmt.Sprintf(compressedFile, "zstd")},
	{0, "\xfd7zXZ", fmt.Sprintf(compressedFile, "xz")},
	{0, "BZh", fmt.Sprintf(compressedFile, "bzip2")},
	{0, "PK\x03\x04", fmt.Sprintf(compressedFile, "zip")},
	{257, "ustar", fmt.Sprintf(compressedFile, "tar")},
	{0, `{"Key":`, "it is an export; start a cluster, and load the file with `raftkv import`"},
	{0, `{"RespStatus":`, errorAnswer},
	{0, "<", errorAnswer},
	{0, "HTTP/", "it begins with HTTP headers; download it again with `raftkv snapshot save FILE`"},
	{0, `{"Format":`, "its first line is damaged or was cut short; use another copy or an older backup"},
}

// notSnapshotFile returns ErrNoSnapshotFile for a file with this first line, and says what to do.
func notSnapshotFile(line []byte) error {
	what := "use a file written by `raftkv snapshot save FILE`"
	if len(line) == 0 {
		what = "it is empty; " + what
	}
	for _, other := range otherFiles {
		if len(line) > other.at && bytes.HasPrefix(line[other.at:], []byte(other.magic)) {
			return fmt.Errorf("%w: %s", ErrNoSnapshotFile, other.what)
		}
	}
	return fmt.Errorf("%w: %s", ErrNoSnapshotFile, what)
}
