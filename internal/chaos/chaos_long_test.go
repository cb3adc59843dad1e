//go:build long

package chaos

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/fortytw2/leaktest"
	"github.com/stretchr/testify/require"
)

// Independent clients see all faults. Each fault comes once before any comes twice.
func TestSystemAllKindsOfHarm(t *testing.T) {
	chaos(t, Run, Config{Faults: AllFaults, Duration: 30 * time.Second})
}

// One server becomes three and five, three are replaced in one change, and the
// leader is removed until one server is left. Leaders are killed in between.
func TestSystemMembersComeAndGo(t *testing.T) {
	report := chaos(t, ChangeMembers, Config{})
	require.Equal(t, 3, report.Kills)
}

// 64 goroutines share one client while leaders are killed. No call fails, no write
// is lost or doubled, and the history is linearizable.
func TestSystemLeadersKilledUnderLoad(t *testing.T) {
	report := chaos(t, Run, Config{Faults: []Fault{KillLeader}, SharedClient: true, Kills: 3, ElectionTimeout: 100 * time.Millisecond})
	require.Equal(t, 3, report.Kills)
	require.Equal(t, report.Operations, report.Applied)
}

// chaos runs harm against the program, and checks that nothing is left running.
func chaos(t *testing.T, harm func(context.Context, Config) (Report, error), config Config) Report {
	defer leaktest.CheckTimeout(t, 10*time.Second)()
	config.Binary, config.Dir, config.Log = program(t), t.TempDir(), t.Output()
	config.Seed = uint64(time.Now().UnixNano())
	report, err := harm(t.Context(), config)
	t.Log(report)
	require.NoError(t, err)
	require.NotZero(t, report.Applied)
	require.NotZero(t, report.Reads)
	require.NotZero(t, report.Scans)
	return report
}

// program returns the program under test, which is built once.
func program(t *testing.T) string {
	binary, err := build()
	require.NoError(t, err)
	return binary
}

var build = sync.OnceValues(func() (string, error) {
	var err error
	if built, err = os.MkdirTemp("", "chaos-"); err != nil {
		return "", err
	}
	binary := filepath.Join(built, "raftkv")
	// Linking takes half the time without tables for a debugger.
	out, err := exec.Command("go", "build", "-ldflags=-s -w", "-o", binary, "raftkv/cmd/raftkv").CombinedOutput()
	os.Stderr.Write(out)
	return binary, err
})

var built string // the folder of the program; "" if no test has wanted it

func TestMain(m *testing.M) {
	code := m.Run()
	if built != "" {
		os.RemoveAll(built)
	}
	os.Exit(code)
}
