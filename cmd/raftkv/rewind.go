package main

import (
	"io"
	"os"
)

// rewindable is the output of a scan. If that is a regular file, the scan can take back what it has written
// and start over in a newer state. The reader of a pipe may already have acted on the output, and could then
// see its own writes.
type rewindable struct {
	out     io.Writer
	reset   func() // makes the scan's printer forget what it has written
	written int64
	rewinds int
}

// maxRewinds ends a scan whose state is lost every time, as behind a load balancer.
const maxRewinds = 2

func (r *rewindable) Write(b []byte) (int, error) {
	n, err := r.out.Write(b)
	r.written += int64(n)
	return n, err
}

// canRewind reports whether the output is a regular file that holds only what r has written. After the
// shell's >>, for example, it can hold more.
func (r *rewindable) canRewind() bool {
	file, ok := rawStream(r.out).(*os.File)
	if !ok || r.rewinds == maxRewinds {
		return false
	}
	info, err := file.Stat()
	return err == nil && info.Mode().IsRegular() && info.Size() == r.written
}

// rewind empties the file, and reports whether it could.
func (r *rewindable) rewind() bool {
	file, _ := rawStream(r.out).(*os.File)
	if !r.canRewind() || file.Truncate(0) != nil {
		return false
	}
	r.written = 0
	r.rewinds++
	r.reset()
	_, err := file.Seek(0, io.SeekStart)
	return err == nil
}
