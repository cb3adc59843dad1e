//go:build long && unix

package main

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/api"
)

// Twenty processes append at the same time with one session file. Each append is applied once
// and has its own number.
func TestSystemTwentyProcessesOneSessionFile(t *testing.T) {
	t.Parallel()
	g := newGate(t, startNode(t).HTTPAddr())
	s := newShell(t, g.URL)
	var wg sync.WaitGroup
	for i := range 20 {
		wg.Go(func() {
			cmd := s.command("append", "k", fmt.Sprintf("<%d>", i), "--timeout", "30s")
			if out, err := cmd.CombinedOutput(); err != nil {
				t.Errorf("append %d: %v: %s", i, err, out)
			}
		})
	}
	wg.Wait()
	value := s.run("get", "k").stdout
	for i := range 20 {
		require.Equal(t, 1, strings.Count(value, fmt.Sprintf("<%d>", i)))
	}
	require.Equal(t, 20, g.checkIdentities())
	require.GreaterOrEqual(t, s.section().LastRequestID, uint64(20))
	require.Equal(t, 1, g.count(api.PathSession))
}

// The program is killed 60 times at random moments, and resumed.
func TestSystemKilledAtRandom(t *testing.T) {
	t.Parallel()
	g := newGate(t, startNode(t).HTTPAddr())
	s := newShell(t, g.URL)
	require.Equal(t, 0, s.run("put", "k", "").code)
	chance := rand.New(rand.NewPCG(3, 4))
	sent := map[int]bool{}
	for i := range 60 {
		cmd := s.command("append", "k", fmt.Sprintf("<%d>", i), "--timeout", "30s")
		require.NoError(t, cmd.Start())
		killer := time.AfterFunc(time.Duration(chance.IntN(100000))*time.Microsecond, func() { cmd.Process.Kill() })
		cmd.Wait()
		killer.Stop()
		only := s.section()
		sent[i] = cmd.ProcessState.Success() || only.Pending != nil && only.Pending.Value == fmt.Sprintf("<%d>", i)
		s.recover()
	}
	value := s.run("get", "k").stdout
	killed := 0
	for i := range 60 {
		n := strings.Count(value, fmt.Sprintf("<%d>", i))
		require.LessOrEqual(t, n, 1, "append %d", i)
		if sent[i] {
			require.Equal(t, 1, n, "append %d was acknowledged or resumed", i)
		} else {
			killed++
		}
	}
	g.checkIdentities()
	t.Logf("%d of 60 were killed before they were noted, or after they were done", killed)
}
