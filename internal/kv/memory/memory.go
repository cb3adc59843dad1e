// Package memory finds out how much memory a server can use, and sets Go's memory limit accordingly.
// Its one type is [Limit]. `raftkv serve` and the servers in the folder engines use it.
package memory

import (
	"errors"
	"fmt"
	"log/slog"
	"math"
	"math/bits"
	"os"
	"regexp"
	"runtime/debug"
	"strings"

	"github.com/KimMachineGun/automemlimit/memlimit"
	"github.com/dustin/go-humanize"

	"raftkv/internal/kv/setting"
)

// Usage is the help of the flag --memory.
const Usage = "memory that the server can use, such as 4GiB; 0 means no limit; defaults to the machine's or container's limit"

const (
	// minBytes is the least memory in which a server is useful. A smaller --memory probably lacks its
	// unit.
	minBytes = 64 << 20

	// safeBytes is the least memory that holds the binary, the server's buffers at their smallest
	// limits (kvservice/budgets.go), and all copies of one request of the largest size. With less
	// memory, the server logs a warning.
	safeBytes = 128 << 20

	// besideState is the memory that a server needs apart from its state: for requests, connections and
	// the newest log entries.
	besideState = 512 << 20
)

// Limit is how much memory a server can use.
type Limit struct {
	Bytes  uint64 // 0 means no limit
	Source string // where the limit comes from, such as "--memory" or "the cgroup"
}

// thousands matches a size whose commas separate thousands. Other commas must be refused: package
// humanize drops all commas, so it would read 1,5GiB as 15GiB.
var thousands = regexp.MustCompile(`^[1-9]\d{0,2}(,\d{3})+(\.\d+)?[^\d,.]*$`)

// Choose returns the limit for a value of the flag --memory. For "", it returns the limit from
// [OfSystem].
func Choose(flag string) (Limit, error) {
	if flag == "" {
		return OfSystem(), nil
	}
	text := setting.Trim(flag)
	bytes, err := humanize.ParseBytes(text)
	if err != nil || bytes < minBytes && !setting.SaysZero(text) || bytes > math.MaxInt64 ||
		strings.Contains(text, ",") && !thousands.MatchString(text) {
		return Limit{}, fmt.Errorf("invalid --memory %q; use a size of at least 64MiB, such as 4GiB or 1.5GiB, or 0 for no limit", flag)
	}
	return Limit{bytes, "--memory"}, nil
}

// OfSystem returns the lowest limit that the machine, its processor, a container or the shell sets.
// GOMEMLIMIT does not count, because it is a soft limit: a process that needs more keeps running.
func OfSystem() Limit {
	machine, _ := memlimit.FromSystem() // after an error, either call returns 0, which means no limit
	container, _ := fromCgroup()        // Log reports this error
	limits := append([]Limit{{machine, "the machine"}, {container, "the cgroup"}}, processLimits()...)
	if bits.UintSize == 32 { // the kernel keeps up to half of the 4 GiB that a process can address
		limits = append(limits, Limit{2 << 30, "the address space"})
	}
	return lowest(limits)
}

// fromCgroup is a variable so that a test can make it fail.
var fromCgroup = memlimit.FromCgroup

// cgroupError returns why the limit of the process's cgroup is unknown. It returns nil if there is no such limit to read.
func cgroupError() error {
	_, err := fromCgroup()
	if errors.Is(err, memlimit.ErrNoLimit) || errors.Is(err, memlimit.ErrNoCgroup) || errors.Is(err, memlimit.ErrCgroupsNotSupported) {
		return nil
	}
	return err
}

func lowest(limits []Limit) Limit {
	low := Limit{Source: "none"}
	for _, l := range limits {
		if l.Bytes > 0 && l.Bytes < math.MaxInt64 && (low.Bytes == 0 || l.Bytes < low.Bytes) {
			low = l
		}
	}
	return low
}

// State returns the limit for the state: how many bytes of keys, values and sessions fit into the
// memory. The rest is for the log, point-in-time views, requests and uncollected garbage; see
// kvservice/budgets.go.
func (l Limit) State() uint64 {
	return max(l.Bytes/5, (max(l.Bytes, besideState)-besideState)/5*2)
}

// Keep sets Go's soft memory limit to three quarters of l, so that garbage is collected before the
// memory is used up. It does nothing if the operator has set GOMEMLIMIT. It ignores GOGC, which sets no
// upper bound on the memory of a process.
func (l Limit) Keep() {
	if l.Bytes > 0 && os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(int64(l.Bytes) / 4 * 3)
	}
}

// Log logs the limit, and a warning for each reason why the server may exceed it. Call it after Keep.
func (l Limit) Log(log *slog.Logger) {
	if err := cgroupError(); err != nil && l.Source != "--memory" {
		log.Warn("the server may run out of memory: it cannot read the limit of its cgroup; set --memory", "event", "memory_limit_unsafe", "err", err)
	}
	if l.Bytes == 0 {
		log.Info("no memory limit", "event", "memory_limit")
		return
	}
	log.Info("memory limit", "event", "memory_limit", "bytes", l.Bytes, "source", l.Source, "state_bytes", l.State())
	for _, why := range l.risks(OfSystem(), uint64(debug.SetMemoryLimit(-1))) {
		log.Warn("the server may run out of memory: "+why, "event", "memory_limit_unsafe")
	}
}

// risks returns the reasons why the server may run out of memory despite the limit. goLimit is Go's
// soft memory limit.
func (l Limit) risks(system Limit, goLimit uint64) (why []string) {
	size := humanize.IBytes
	if l.Bytes < safeBytes {
		why = append(why, fmt.Sprintf("%s leaves it %s, and large requests can need %s; raise that limit", l.Source, size(l.Bytes), size(safeBytes)))
	}
	if l.Source == "--memory" && 0 < system.Bytes && system.Bytes < l.Bytes {
		why = append(why, fmt.Sprintf("--memory is %s, but %s leaves it %s; lower --memory, or omit it", size(l.Bytes), system.Source, size(system.Bytes)))
	}
	if goLimit >= l.Bytes {
		why = append(why, fmt.Sprintf("GOMEMLIMIT is not below the limit of %s; lower it, or unset it", size(l.Bytes)))
	}
	return why
}
