//go:build long

package kvwire

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"sync"
	"testing"
	"time"
	_ "time/tzdata" // for machines without zone files

	"github.com/stretchr/testify/require"
)

// inChild is the environment variable that tells the test that its standard error is read slowly.
const inChild = "KVWIRE_SLOW_READER"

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
	time.Sleep(time.Second) // the print has begun, and cannot end until we read on
	_, err = io.Copy(io.Discard, prints)
	require.NoError(t, err)
	require.NoError(t, child.Wait(), "%s", &report)
}

func printThenLock(t *testing.T) {
	var mu sync.Mutex
	mu.Lock()
	printed := make(chan struct{})
	done := Meanwhile(func() {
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

// A process loads its time zone once, from the TZ variable. So if the function changes TZ and still gets the old zone,
// the zone was loaded before the function ran. Only a new process is sure not to have loaded it yet.
func TestMeanwhileLoadsTheTimeZoneFirst(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Windows ignores TZ")
	}
	const variable = "KVWIRE_NEW_PROCESS"
	if os.Getenv(variable) == "" {
		child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
		child.Env = append(os.Environ(), variable+"=1", "TZ=Asia/Tokyo")
		report, err := child.CombinedOutput()
		require.NoError(t, err, "%s", report)
		return
	}
	var zone string
	<-Meanwhile(func() {
		t.Setenv("TZ", "UTC")
		zone = time.Now().Format("MST")
	})
	require.Equal(t, "JST", zone, "the function has had to load the time zone")
}
