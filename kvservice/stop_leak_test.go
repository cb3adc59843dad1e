package kvservice

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/valyala/fasthttp/fasthttputil"
)

// With the 100 ms that Bendersky's tests allow, leaktest's last reliable check comes after 50 ms.
// synctest.Test panics if a goroutine is still asleep when the function returns.
func TestHTTPServerLeavesNoGoroutineForLeaktest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _ := newInstant(t, nil)
		server := newHTTPServer(s, defaultTimeouts)
		listener := fasthttputil.NewInmemoryListener()
		served := make(chan error)
		go func() { served <- server.Serve(listener) }()
		synctest.Wait()
		require.NoError(t, listener.Close())
		require.NoError(t, <-served)
		<-time.After(49 * time.Millisecond)
	})
}
