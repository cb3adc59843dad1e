package main

import (
	"io"
	"math"
	"net/url"
	"os"

	"raftkv/kvservice"
)

// keepOtherCluster copies the file at path if it is a backup of a cluster other than the given one, and returns
// the name of the copy. After a wipe, that file can be all that is left of the old cluster.
//
// A rename would be cheaper, but it could move the file that a concurrent save has just put at path.
func keepOtherCluster(path, cluster string) (string, error) {
	old, header := openOtherCluster(path, cluster)
	if old == nil {
		return "", nil
	}
	defer old.Close()
	whole := func() io.Reader { return io.NewSectionReader(old, 0, math.MaxInt64) }
	name := path + "." + url.QueryEscape(header.Cluster)
	if earlier, err := inspect(name); err == nil {
		if _, damage := inspectBytes(whole()); damage != nil || earlier.Index > header.Index {
			return name, nil // the earlier copy is the better backup
		}
	}
	kept, err := createFile(name)
	if err != nil {
		return "", err
	}
	defer kept.discard()
	if _, err := io.Copy(kept, whole()); err != nil {
		return "", err
	}
	return name, kept.publish()
}

// openOtherCluster opens the file at path if it begins like a backup of another cluster. Otherwise it returns nil.
func openOtherCluster(path, cluster string) (*os.File, kvservice.SnapshotHeader) {
	file, err := os.Open(path)
	if err != nil {
		return nil, kvservice.SnapshotHeader{}
	}
	header, _, err := kvservice.ReadSnapshotFile(file)
	if err != nil || header.Cluster == cluster {
		_ = file.Close() // it was only read
		return nil, header
	}
	return file, header
}
