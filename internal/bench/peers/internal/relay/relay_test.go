package relay

import (
	"bytes"
	"io"
	"math/rand/v2"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/internal/kv/ports"
)

// relayTo returns the address of a relay that leads to target.
func relayTo(t testing.TB, target net.Listener, roundTrip time.Duration) string {
	l := ports.Listen(t)
	go func() { _ = Serve(l, target.Addr().String(), roundTrip) }() // ends with the test
	return l.Addr().String()
}

func distantEcho(t testing.TB, roundTrip time.Duration) string {
	echo := ports.Listen(t)
	go Echo(echo)
	return relayTo(t, echo, roundTrip)
}

func TestBothDirectionsAreDelayed(t *testing.T) {
	const roundTrip = 20 * time.Millisecond
	measured, err := Measure(distantEcho(t, roundTrip))
	require.NoError(t, err)
	require.GreaterOrEqual(t, measured, roundTrip)
}

func TestAllBytesArriveInOrderBeforeTheEnd(t *testing.T) {
	sent := make([]byte, 4<<20)
	_, err := rand.NewChaCha8([32]byte{}).Read(sent)
	require.NoError(t, err)
	target := ports.Listen(t)
	caller, err := net.Dial("tcp", relayTo(t, target, 20*time.Millisecond))
	require.NoError(t, err)
	go func() {
		defer caller.Close()
		_, _ = caller.Write(sent) // a failure shows in what arrives
	}()
	callee, err := target.Accept()
	require.NoError(t, err)
	defer callee.Close()
	arrived, err := io.ReadAll(callee)
	require.NoError(t, err)
	require.True(t, bytes.Equal(sent, arrived), "%d bytes of %d arrived", len(arrived), len(sent))
}

func TestATargetThatIsDownClosesTheConnection(t *testing.T) {
	target := ports.Listen(t)
	addr := relayTo(t, target, time.Millisecond)
	target.Close()
	_, err := Measure(addr)
	require.Error(t, err)
}

// BenchmarkRoundTrip shows how accurate a round-trip time of 1 ms is.
func BenchmarkRoundTrip(b *testing.B) {
	addr := distantEcho(b, time.Millisecond)
	for b.Loop() {
		measured, err := Measure(addr)
		require.NoError(b, err)
		b.ReportMetric(measured.Seconds()*1000, "ms/trip")
	}
}

// BenchmarkBandwidth sends a stream there and back with a round-trip time of 20 ms.
func BenchmarkBandwidth(b *testing.B) {
	c, err := net.Dial("tcp", distantEcho(b, 20*time.Millisecond))
	require.NoError(b, err)
	defer c.Close()
	stream := make([]byte, 64<<20)
	b.SetBytes(int64(len(stream)))
	for b.Loop() {
		go func() { _, _ = c.Write(stream) }() // a failure shows in the read
		_, err := io.CopyN(io.Discard, c, int64(len(stream)))
		require.NoError(b, err)
	}
}
