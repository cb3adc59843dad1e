package kvtest

import (
	"net"
	"os"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
)

// Many reads are interrupted in parallel, as when a server crashes.
func TestInterruptedReadsEndAtOnce(t *testing.T) {
	for want, interrupt := range map[error]func(net.Conn) error{
		net.ErrClosed:          net.Conn.Close,
		os.ErrDeadlineExceeded: func(c net.Conn) error { return c.SetReadDeadline(time.Now()) },
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			for range 20 {
				var running sync.WaitGroup
				start := make(chan struct{})
				for range 200 {
					c := &memoryConn{in: newStream(), out: newStream()}
					running.Go(func() {
						_, err := c.Read(make([]byte, 1))
						assert.ErrorIs(t, err, want)
					})
					running.Go(func() {
						<-start
						assert.NoError(t, interrupt(c))
					})
				}
				synctest.Wait()
				close(start)
				running.Wait()
			}
			assert.Zero(t, time.Since(began))
		})
	}
}
