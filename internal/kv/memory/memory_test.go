package memory

import (
	"errors"
	"log/slog"
	"math"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/KimMachineGun/automemlimit/memlimit"
	"github.com/stretchr/testify/require"
)

const mib = 1 << 20

func TestMemoryFlag(t *testing.T) {
	for text, want := range map[string]uint64{"400MiB": 80 << 20, " 4 GiB\r": (4096 - 512) << 20 / 5 * 2, "0": 0,
		"1.5Gi": (1536 - 512) << 20 / 5 * 2, "1,536MiB": (1536 - 512) << 20 / 5 * 2} {
		limit, err := Choose(text)
		require.NoError(t, err)
		require.Equal(t, want, limit.State(), text)
	}
	for _, text := range []string{"400", "much", "-1GiB", "1,5GiB", "0,500GiB", "1,50 GB", "1.024,5MiB", "0.5", "GiB", "4GiB 2"} {
		_, err := Choose(text)
		require.ErrorContains(t, err, "invalid --memory")
	}
	system := OfSystem()
	require.Greater(t, system.Bytes, uint64(minBytes))
	require.LessOrEqual(t, system.Bytes, uint64(math.MaxInt)+1, "a process cannot use more than it can address")
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(int64(system.Bytes / 2))) // as GOMEMLIMIT does
	require.InEpsilon(t, system.Bytes, OfSystem().Bytes, 0.1)
}

func TestLogNamesTheLimit(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(math.MaxInt64))
	t.Setenv("GOMEMLIMIT", "")
	t.Setenv("GOGC", "77")
	var log strings.Builder
	limit := Limit{100 * mib, "--memory"}
	limit.Keep()
	limit.Log(slog.New(slog.NewTextHandler(&log, nil)))
	require.Contains(t, log.String(), "bytes=104857600 source=--memory state_bytes=20971520")
	require.Contains(t, log.String(), `level=WARN msg="the server may run out of memory: --memory leaves it 100 MiB`)
	require.EqualValues(t, 75*mib, debug.SetMemoryLimit(-1), "also with GOGC")
}

func TestUnreadableCgroupIsLogged(t *testing.T) {
	defer func() { fromCgroup = memlimit.FromCgroup }()
	logged := func(flag string, cause error) string {
		fromCgroup = func() (uint64, error) { return 0, cause }
		limit, err := Choose(flag)
		require.NoError(t, err)
		var log strings.Builder
		limit.Log(slog.New(slog.NewTextHandler(&log, nil)))
		return log.String()
	}
	unmounted := errors.New("no cgroup2 mount found")
	require.Regexp(t, `level=WARN .*cannot read the limit of its cgroup.*no cgroup2 mount found`, logged("", unmounted))
	require.NotContains(t, logged("1GiB", unmounted), "cannot read", "the operator has set the limit")
	for _, none := range []error{nil, memlimit.ErrNoLimit, memlimit.ErrNoCgroup, memlimit.ErrCgroupsNotSupported} {
		require.NotContains(t, logged("", none), "cannot read")
	}
}

func TestDoubts(t *testing.T) {
	flag, cgroup := Limit{512 * mib, "--memory"}, Limit{256 * mib, "the cgroup"}
	require.Empty(t, flag.risks(Limit{512 * mib, "the cgroup"}, 384*mib))
	require.Empty(t, flag.risks(Limit{}, 384*mib))
	require.Equal(t, []string{"--memory is 512 MiB, but the cgroup leaves it 256 MiB; lower --memory, or omit it"}, flag.risks(cgroup, 384*mib))
	require.Equal(t, []string{"GOMEMLIMIT is not below the limit of 256 MiB; lower it, or unset it"}, cgroup.risks(cgroup, 1024*mib))
}
