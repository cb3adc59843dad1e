package memory

import (
	"math"
	"os"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"
)

func TestUlimitCountsMoreThanGo(t *testing.T) {
	withCgo := process{data: 110 * mib, addresses: 1500 * mib, ofGo: 10 * mib, threads: 5, cpus: 2, stack: 8 * mib}
	require.Equal(t, Limit{(512 - 100 - 4*8) * mib / 4 * 3, "ulimit -d"}, lowest(withCgo.limits(512*mib, math.MaxUint64)))
	require.Equal(t, Limit{(4096 - 1490 - 64 - 4*72) * mib / 4 * 3, "ulimit -v"}, lowest(withCgo.limits(math.MaxUint64, 4096*mib)))
	require.EqualValues(t, minBytes, lowest(withCgo.limits(130*mib, math.MaxUint64)).Bytes, "0 would mean no limit")
	require.Zero(t, lowest(withCgo.limits(math.MaxUint64, math.MaxUint64)).Bytes)

	withoutCgo := process{data: 75 * mib, ofGo: 10 * mib, threads: 5, cpus: 64}
	require.EqualValues(t, (512-65)*mib/4*3, lowest(withoutCgo.limits(512*mib, math.MaxUint64)).Bytes)
	require.NotZero(t, statusNumber(os.DirFS("/"), "VmData"))
}

func TestMemoryHighOfAnyCgroupAbove(t *testing.T) {
	root := fstest.MapFS{
		"proc/self/cgroup": {Data: []byte("1:name=systemd:/other\n0::/a.slice/b.slice/kv\n")},
		"sys/fs/cgroup/a.slice/b.slice/kv/memory.high": {Data: []byte("max\n")},
	}
	require.Zero(t, cgroupHigh(root))
	root["sys/fs/cgroup/a.slice/b.slice/memory.high"] = &fstest.MapFile{Data: []byte("2000\n")}
	root["sys/fs/cgroup/a.slice/memory.high"] = &fstest.MapFile{Data: []byte("1000\n")}
	require.EqualValues(t, 1000, cgroupHigh(root))
	require.Zero(t, cgroupHigh(fstest.MapFS{}))
}
