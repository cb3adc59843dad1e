package main

import (
	"errors"
	"io"
	"os"

	"raftkv/api"
	"raftkv/kvclient"
)

// rewindable is the output of a scan. If that is a regular file, the scan can take back what it has written
// and start over in a newer state. The reader of a pipe may already have acted on the output, and could then
// see its own writes.
type rewindable struct {
	out     io.Writer
	written int64
}

func (r *rewindable) Write(b []byte) (int, error) {
	n, err := r.out.Write(b)
	r.written += int64(n)
	return n, err
}

// maxScanAttempts ends a scan whose state is lost every time, as behind a load balancer.
const maxScanAttempts = 3

// scan calls write, which must write the whole scan to r. If the server loses the scan's state, scan calls
// it again, provided that r can be rewound and the user has not asked for that particular state.
func (r *rewindable) scan(scan kvclient.Scan, write func() error) error {
	for attempt := 1; ; attempt++ {
		err := write()
		status, refused := errors.AsType[*kvclient.StatusError](err)
		if !refused || status.Status != api.StatusScanExpired || scan.At != 0 || attempt == maxScanAttempts || !r.rewind() {
			return err
		}
	}
}

// rewind empties the file, and reports whether it could. It leaves the file alone if it holds anything that
// r has not written, as after the shell's >>.
func (r *rewindable) rewind() bool {
	file, ok := rawStream(r.out).(*os.File)
	if !ok {
		return false
	}
	info, err := file.Stat()
	if err != nil || !info.Mode().IsRegular() || info.Size() != r.written || file.Truncate(0) != nil {
		return false
	}
	r.written = 0
	_, err = file.Seek(0, io.SeekStart)
	return err == nil
}
