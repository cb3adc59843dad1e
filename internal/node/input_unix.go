//go:build unix

package node

import (
	"errors"
	"io"
	"os/signal"
	"syscall"
	"time"
)

// foregroundOnly returns a reader that waits while the program is a background job. Normally the system suspends
// a job that reads its terminal from the background. With SIGTTIN ignored, the read fails with EIO instead.
func foregroundOnly(in io.Reader) io.Reader {
	signal.Ignore(syscall.SIGTTIN)
	return foregroundReader{in}
}

type foregroundReader struct{ in io.Reader }

func (r foregroundReader) Read(p []byte) (int, error) {
	for {
		if n, err := r.in.Read(p); n > 0 || !errors.Is(err, syscall.EIO) {
			return n, err
		}
		time.Sleep(200 * time.Millisecond)
	}
}
