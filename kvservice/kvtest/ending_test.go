package kvtest

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestStateOfAGoroutineLacksItsLabels(t *testing.T) {
	const state = "sync.Mutex.Lock, 2 minutes, synctest bubble 12"
	for form, line := range map[string]string{
		"no labels":          `goroutine 7 [` + state + `]:`,
		"GOTRACEBACK=system": `goroutine 7 gp=0xc000002380 m=nil [` + state + `]:`,
		"labels":             `goroutine 7 [` + state + `] {kvtest.seed: 2, job: "[running] (durable)"}:`,
	} {
		require.Equal(t, state, stateOf(line+"\nmain.f[...]()\n\t/main.go:3 +0x1d"), form)
	}
	require.Empty(t, stateOf("created by main.main"))
}
