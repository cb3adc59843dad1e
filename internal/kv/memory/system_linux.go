package memory

import (
	"io/fs"
	"math"
	"os"
	"path"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

// processLimits returns the limits that only Linux has.
func processLimits() []Limit {
	root := os.DirFS("/")
	total := []metrics.Sample{{Name: "/memory/classes/total:bytes"}}
	metrics.Read(total)
	p := process{
		data:      statusNumber(root, "VmData") << 10,
		addresses: statusNumber(root, "VmSize") << 10,
		threads:   statusNumber(root, "Threads"),
		ofGo:      total[0].Value.Uint64(),
		cpus:      uint64(runtime.GOMAXPROCS(0)),
	}
	if usesCgo() {
		if p.stack = rlimit(syscall.RLIMIT_STACK); p.stack >= math.MaxInt64 {
			p.stack = unlimitedStack
		}
	}
	return append(p.limits(rlimit(syscall.RLIMIT_DATA), rlimit(syscall.RLIMIT_AS)), Limit{cgroupHigh(root), "memory.high"})
}

const (
	// unlimitedStack is the stack size of a thread if ulimit -s is unlimited (pthread_create(3)).
	unlimitedStack = 2 << 20

	// arena is how much address space Go reserves at once for its heap. glibc reserves the same amount
	// for each thread that allocates.
	arena = 64 << 20

	// idleThreads is about how many threads a busy server has beside those that run Go code.
	idleThreads = 7
)

// process describes the memory mappings and the threads of a process. The sizes are in bytes.
type process struct {
	data, addresses uint64 // what ulimit -d and ulimit -v count
	ofGo            uint64 // what Go's memory limit counts
	threads, cpus   uint64
	stack           uint64 // the stack size of each thread; 0 without cgo, because then ofGo includes the stacks
}

// limits returns how much memory ulimit -d and ulimit -v leave for Go. Both count all mappings, whether
// or not they are ever used (setrlimit(2)). So this method subtracts the mappings that Go's memory
// limit does not count, such as the runtime's tables, and, with cgo, the whole stack of each thread,
// including threads that will start later. It also holds back a quarter of the rest for the gaps in the
// heap: Go returns their memory to the system, but keeps them mapped.
func (p process) limits(data, addresses uint64) []Limit {
	toCome := max(p.cpus+idleThreads, p.threads) - p.threads
	left := func(limit, mapped, perThread uint64) uint64 {
		if limit >= math.MaxInt64 {
			return 0
		}
		beside := mapped - min(mapped, p.ofGo) + toCome*perThread
		return max((limit-min(limit, beside))/4*3, min(limit, minBytes)) // at least minBytes, if the ulimit itself is that high
	}
	perThread := p.stack
	if p.stack > 0 {
		perThread += arena
	}
	return []Limit{{left(data, p.data, p.stack), "ulimit -d"}, {left(addresses, p.addresses+arena, perThread), "ulimit -v"}}
}

func rlimit(resource int) uint64 {
	var limit syscall.Rlimit
	if syscall.Getrlimit(resource, &limit) != nil {
		return math.MaxUint64
	}
	return limit.Cur
}

func usesCgo() bool {
	info, ok := debug.ReadBuildInfo()
	return !ok || slices.Contains(info.Settings, debug.BuildSetting{Key: "CGO_ENABLED", Value: "1"})
}

// statusNumber returns the number in the named line of /proc/self/status, or 0 if there is none.
func statusNumber(root fs.FS, name string) uint64 {
	n, _ := strconv.ParseUint(strings.TrimSuffix(lineAfter(root, "proc/self/status", name+":"), " kB"), 10, 64)
	return n
}

// cgroupHigh returns the lowest memory.high of the process's cgroup and its ancestors, or 0 if there is
// none. Above that limit the kernel throttles the process so much that it is unusable.
func cgroupHigh(root fs.FS) (low uint64) {
	for dir := path.Clean("/" + lineAfter(root, "proc/self/cgroup", "0::")); ; dir = path.Dir(dir) {
		n, err := strconv.ParseUint(lineAfter(root, path.Join("sys/fs/cgroup", dir, "memory.high"), ""), 10, 64)
		if err == nil && (low == 0 || n < low) { // "max" means no limit, and does not parse
			low = n
		}
		if dir == "/" {
			return low
		}
	}
}

// lineAfter finds the first line of a file that begins with prefix, and returns the rest of that line.
// It returns "" if there is no such line.
func lineAfter(root fs.FS, file, prefix string) string {
	text, _ := fs.ReadFile(root, file)
	for line := range strings.Lines(string(text)) {
		if rest, ok := strings.CutPrefix(line, prefix); ok {
			return strings.TrimSpace(rest)
		}
	}
	return ""
}
