//go:build long

package turns_test

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/internal/labs/sync"
	"raftkv/internal/labs/turns"
)

// inChild is the environment variable that tells the test that its standard error is read slowly.
const inChild = "TURNS_SLOW_READER"

// A reader that comes late stands in for a busy machine. The test runs itself as a child process, to be that reader.
// However late the reader comes, the result must be the same.
func TestMeanwhileTellsAPrintFromALock(t *testing.T) {
	if os.Getenv(inChild) != "" {
		printThenLock(t)
		return
	}
	child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
	child.Env = append(os.Environ(), inChild+"=1")
	var report bytes.Buffer
	child.Stdout = &report
	prints, err := child.StderrPipe()
	require.NoError(t, err)
	require.NoError(t, child.Start())

	_, err = prints.Read(make([]byte, 1))
	require.NoError(t, err)
	time.Sleep(3 * time.Second) // longer than Meanwhile waits for a pause; the print cannot end until we read on
	_, err = io.Copy(io.Discard, prints)
	require.NoError(t, err)
	require.NoError(t, child.Wait(), "%s", &report)
}

func printThenLock(t *testing.T) {
	var mu sync.Mutex
	mu.Lock()
	printed := make(chan struct{})
	done := turns.Meanwhile(func() {
		fmt.Fprintf(os.Stderr, "%200000d\n", 1) // more than a pipe holds
		close(printed)
		mu.Lock()
		defer mu.Unlock()
	})
	select {
	case <-printed:
	default:
		t.Error("Meanwhile has returned while its function was still printing")
	}
	mu.Unlock()
	<-done
}
