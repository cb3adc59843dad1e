// Package rig tests the parts' real servers in virtual time, so that broken code fails with an explanation
// instead of hanging. Start a test with [Run], and wrap each call that can block in [Wait].
// The tests that use real sockets get their ports from [Listen].
package rig

import (
	"fmt"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"raftkv/internal/parttest"
)

// Run is like [synctest.Test], but exits the program if the test is stuck. Virtual time cannot detect that,
// because it stands still while a goroutine is running or waiting for a mutex.
func Run(t *testing.T, test func(*testing.T)) {
	if !parttest.ForDebugger() {
		defer parttest.AfterAwake(20*time.Second, func() {
			fmt.Printf("--- FAIL: %s\n    A goroutine is in an endless loop, or is waiting for a mutex that is never released.\n"+
				"    To see where, add these flags: -run %[1]s -timeout 2s\n", t.Name())
			os.Exit(1)
		})()
	}
	synctest.Test(t, test)
}

// Receive returns the next value from c, or fails the test after a minute of virtual time.
func Receive[T any](t *testing.T, what string, c <-chan T) (value T) {
	t.Helper()
	select {
	case value = <-c:
	case <-time.After(time.Minute):
		t.Fatalf("timed out waiting for %s", what)
	}
	return value
}

// Wait calls f, and fails the test unless f returns within a minute of virtual time.
func Wait(t *testing.T, what string, f func()) {
	t.Helper()
	done := make(chan struct{})
	go func() { f(); close(done) }()
	Receive(t, what, done)
}
