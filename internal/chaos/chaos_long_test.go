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

// The recipes of the manual lose nothing and double nothing while their clients and the leaders
// are killed, and the holder of the lock is paused.
func TestSystemApplicationsSurviveKills(t *testing.T) {
	config := Config{Faults: []Fault{KillLeader}, Kills: 5, Clients: 1, Applications: program(t, "chaos-app")}
	report := chaos(t, Run, config).Applications
	for what, n := range map[string]int{
		"transfers": report.Transfers, "audits": report.Audits, "increments": report.Increments, "paused holders": report.Stalls,
		"configurations": report.StatesSeen, "counted": report.Counted, "jobs": report.Jobs, "kills": report.Kills["transfer"],
	} {
		require.NotZero(t, n, what)
	}
}

// chaos runs harm against the program, and checks that nothing is left running.
func chaos(t *testing.T, harm func(context.Context, Config) (Report, error), config Config) Report {
	defer leaktest.CheckTimeout(t, 10*time.Second)()
	config.Binary, config.Dir, config.Log = program(t, "raftkv"), t.TempDir(), t.Output()
	config.Seed = uint64(time.Now().UnixNano())
	report, err := harm(t.Context(), config)
	t.Log(report)
	require.NoError(t, err)
	require.NotZero(t, report.Applied)
	require.NotZero(t, report.Reads)
	require.NotZero(t, report.Scans)
	return report
}

// program returns raftkv or chaos-app, which are built once.
func program(t *testing.T, name string) string {
	require.NoError(t, build())
	return filepath.Join(built, name)
}

var build = sync.OnceValue(func() error {
	var err error
	if built, err = os.MkdirTemp("", "chaos-"); err != nil {
		return err
	}
	// Linking takes half the time without tables for a debugger.
	out, err := exec.Command("go", "build", "-ldflags=-s -w", "-o", built, "raftkv/cmd/raftkv", "./app/chaos-app").CombinedOutput()
	os.Stderr.Write(out)
	return err
})

var built string // the folder of the program; "" if no test has wanted it

func TestMain(m *testing.M) {
	code := m.Run()
	if built != "" {
		os.RemoveAll(built)
	}
	os.Exit(code)
}
