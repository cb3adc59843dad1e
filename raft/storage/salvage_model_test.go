package storage_test

import (
	"fmt"
	"io"
	"math/rand/v2"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/raft"
	"raftkv/raft/storage"
	"raftkv/raft/storage/simdisk"
)

// randomHistory lets a follower append, lose uncommitted entries to new leaders, take and install
// snapshots, and compact. It returns the final log from index 1, all of which counts as acknowledged.
// If an install is interrupted, the server has not acknowledged it, and the log before the install is right, too.
func randomHistory(t *testing.T, rnd *rand.Rand, disk *simdisk.Disk) (log, before []raft.LogEntry) {
	s := open(t, disk)
	term, committed, snapshot := raft.Term(1), 0, 0
	grow := func(n int) []raft.LogEntry {
		for range n {
			log = append(log, command(term, fmt.Sprintf("%d %s", len(log)+1, strings.Repeat("x", rnd.IntN(250)))))
		}
		return log[len(log)-n:]
	}
	for range 3 + rnd.IntN(25) {
		switch step := rnd.IntN(20); {
		case step < 14:
			if step < 4 {
				term++
				log = log[:committed+rnd.IntN(len(log)-committed+1)]
			}
			first := raft.Index(len(log) + 1)
			save(t, s, saveAt(term, first, grow(1+rnd.IntN(3))...))
		case step < 15:
			term++
			save(t, s, raft.Save{CurrentTerm: term})
		case step < 19 && len(log) > snapshot:
			snapshot += 1 + rnd.IntN(len(log)-snapshot)
			committed = snapshot
			data := stateAt(raft.Index(snapshot), 100)
			require.NoError(t, take(s, snapshotOf(raft.Index(snapshot), log[snapshot-1].Term, data), data))
			require.NoError(t, s.Compact(raft.Index(rnd.IntN(snapshot+1))))
		case step == 19:
			term++
			before, log = slices.Clone(log), log[:committed]
			grow(1 + rnd.IntN(6))
			committed, snapshot = len(log), len(log)
			at, data := raft.LogPosition{Index: raft.Index(snapshot), Term: term}, stateAt(raft.Index(snapshot), 100)
			save(t, s, raft.Save{CurrentTerm: term})
			require.NoError(t, receive(s, snapshotOf(at.Index, term, data), data))
			if rnd.IntN(4) == 0 {
				return log, before // the install is interrupted
			}
			save(t, s, raft.Save{CurrentTerm: term, Reset: at})
		}
	}
	if rnd.IntN(3) == 0 { // the server dies right after it has begun a segment
		for ops, files := 0, len(contents(t, disk)); len(contents(t, disk)) == files; ops++ {
			disk.CrashAfter(ops)
			require.Error(t, s.Save(saveAt(term, raft.Index(len(log)+1), entries(term, 1, segmentBytes)...)))
			disk.Kill()
			s = open(t, disk)
		}
	}
	return log, log
}

// damageAtRandom damages up to three files, but not in the ways that docs/formats.md calls undetectable.
func damageAtRandom(t *testing.T, rnd *rand.Rand, disk *simdisk.Disk) (done []string) {
	names, err := disk.ReadDir(dir)
	require.NoError(t, err)
	names = slices.DeleteFunc(slices.Sorted(slices.Values(names)), func(name string) bool { return name == "lock" || name == "peers" })
	var lastSegment, lastSnapshot string
	for _, name := range names {
		if strings.HasPrefix(name, "log-") {
			lastSegment = name
		} else if strings.HasPrefix(name, "snapshot-") {
			lastSnapshot = name
		}
	}
	for _, i := range rnd.Perm(len(names))[:min(len(names), rnd.IntN(4))] {
		name, path := names[i], filepath.Join(dir, names[i])
		b := disk.ReadFile(path)
		switch kind := rnd.IntN(4); {
		case kind == 0 && name != lastSegment && name != lastSnapshot:
			require.NoError(t, disk.Remove(path))
			done = append(done, "remove "+name)
		case kind == 1:
			at := rnd.IntN(len(b))
			if name == lastSegment {
				at %= 64
			}
			disk.BitFlip(path, int64(at))
			done = append(done, fmt.Sprint("flip ", name, " at ", at))
		default:
			size := rnd.IntN(min(len(b), segmentBytes))
			if kind == 2 && strings.HasPrefix(name, "log-") {
				if records := spans(b); len(records) > 0 {
					size = min(records[max(0, len(records)-1-rnd.IntN(3))].start, segmentBytes-1)
				}
			}
			disk.WriteFile(path, b[:size])
			done = append(done, fmt.Sprint("cut ", name, " to ", size))
		}
	}
	return done
}

var rightUpTo = regexp.MustCompile(`after index (\d+) may be missing`)

// Either the result has every acknowledged write, or a warning names an index up to which it is right.
func TestSalvageAgainstAModel(t *testing.T) {
	testSeeds(t, 1500, checkSalvage)
}

func checkSalvage(t *testing.T, seed uint64) {
	rnd, disk := rand.New(rand.NewPCG(seed, 1)), newDisk(seed)
	want, beforeInstall := randomHistory(t, rnd, disk)
	disk.Kill()
	damage := damageAtRandom(t, rnd, disk)
	right, last := 0, 0
	lines, err := storage.Salvage(dir, options(disk), func(state raft.PersistentState, _ io.Reader) error {
		require.LessOrEqual(t, state.Start.Index, state.Snapshot.Index)
		if int(state.Snapshot.Index) < len(want) {
			want = beforeInstall
		}
		right, last = int(state.Snapshot.Index), int(state.Start.Index)+len(state.Entries)
		for _, e := range state.Entries[state.Snapshot.Index-state.Start.Index:] {
			if right == len(want) || e.Term != want[right].Term || string(e.Command) != string(want[right].Command) {
				break
			}
			right++
		}
		return nil
	})
	if len(damage) == 0 {
		require.NoError(t, err)
		require.Empty(t, lines)
		open(t, disk)
	}
	if err != nil {
		return // nothing is left, and the caller knows it
	}
	if m := rightUpTo.FindStringSubmatch(strings.Join(lines, "\n")); m != nil {
		named, _ := strconv.Atoi(m[1])
		require.LessOrEqual(t, named, right, "%q: %q", damage, lines)
	} else {
		require.Equal(t, []int{len(want), len(want)}, []int{right, last}, "%q: %q", damage, lines)
	}
}

func TestLogThatEndsBeforeItsDamagedSnapshot(t *testing.T) {
	other := newDisk(2)
	o := options(other)
	o.NewStoreID = func() raft.StoreID { return raft.StoreID{1} }
	require.NoError(t, receiving(8, 1).do(openWith(t, o)))
	for name, c := range map[string]struct {
		file            func(own, older []byte) []byte
		refused, warned bool
	}{
		"cut":                 {func(own, _ []byte) []byte { return own[:len(own)-1] }, true, true},
		"cut in the header":   {func(own, _ []byte) []byte { return own[:72] }, true, true},
		"wrong data":          {func(own, _ []byte) []byte { own[len(own)-1]++; return own }, true, true},
		"wrong header":        {func(own, _ []byte) []byte { own[20]++; return own }, true, true},
		"of unknown origin":   {func(_, _ []byte) []byte { return []byte("junk") }, false, true},
		"of another server":   {func(_, _ []byte) []byte { return other.ReadFile(snapshotFile(8)) }, false, false},
		"under another name":  {func(_, older []byte) []byte { return older }, false, false},
		"interrupted install": {func(own, _ []byte) []byte { return own }, false, false},
	} {
		disk := newDisk(1)
		fourSegments(t, disk, 2, 8)
		disk.Kill()
		require.NoError(t, disk.Remove(segmentFile(4)))
		disk.WriteFile(snapshotFile(8), c.file(disk.ReadFile(snapshotFile(8)), disk.ReadFile(snapshotFile(2))))
		_, warnings := salvaged(t, disk)
		require.Equal(t, c.warned, strings.Contains(warnings, "may be missing"), name)
		if c.refused {
			require.Contains(t, requireRefused(t, disk, snapshotName(8), name).Reason, "writes may be missing")
		} else {
			require.Equal(t, c.warned, strings.Contains(fmt.Sprint(open(t, disk).Warnings()), "may be missing"), name)
		}
	}
}

func TestSalvageReadsASnapshotAlone(t *testing.T) {
	disk := newDisk(1)
	fourSegments(t, disk, 5)
	disk.Kill()
	for name := range contents(t, disk) {
		if name != snapshotName(5) {
			require.NoError(t, disk.Remove(filepath.Join(dir, name)))
		}
	}
	last, warnings := salvaged(t, disk)
	require.Equal(t, 5, last)
	require.Contains(t, warnings, "after index 5 may be missing")
}
