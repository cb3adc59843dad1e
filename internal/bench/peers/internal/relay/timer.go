package relay

import (
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// timer is a Linux timerfd. time.Sleep is too coarse for half a millisecond, because an idle Go
// program waits for its timers in whole milliseconds. A timerfd is more precise, because the
// program wakes up at once when a file descriptor becomes readable.
type timer struct {
	*os.File
	fd int
}

func newTimer() (timer, error) {
	fd, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_NONBLOCK|unix.TFD_CLOEXEC)
	if err != nil {
		return timer{}, err
	}
	return timer{os.NewFile(uintptr(fd), "timer"), fd}, nil
}

func (t timer) sleepUntil(due time.Time) error {
	left := time.Until(due)
	if left <= 0 {
		return nil
	}
	if err := unix.TimerfdSettime(t.fd, 0, &unix.ItimerSpec{Value: unix.NsecToTimespec(left.Nanoseconds())}, nil); err != nil {
		return err
	}
	var expirations [8]byte
	_, err := t.Read(expirations[:])
	return err
}
