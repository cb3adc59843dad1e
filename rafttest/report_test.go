package rafttest_test

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	raft "raftkv/part3-persistence"
	"raftkv/rafttest"
	"raftkv/rafttest/part3"
	"raftkv/rafttest/part5"
)

// innerTest is a test whose output another test reads.
type innerTest struct {
	name, output string
	failed       bool
	cleanups     []func()
}

func (t *innerTest) Helper()                         {}
func (t *innerTest) Name() string                    { return t.name }
func (t *innerTest) Failed() bool                    { return t.failed }
func (t *innerTest) Cleanup(f func())                { t.cleanups = append(t.cleanups, f) }
func (t *innerTest) Logf(format string, args ...any) { t.output += fmt.Sprintf(format+"\n", args...) }
func (t *innerTest) Fatalf(format string, args ...any) {
	panic(fmt.Sprintf(format, args...))
}

// outputOf runs a test, and returns what it has printed.
func outputOf(name string, failed bool, test func(rafttest.TB)) string {
	inner := &innerTest{name: name, failed: failed}
	test(inner)
	for _, f := range slices.Backward(inner.cleanups) {
		f()
	}
	return inner.output
}

func useCache(t *testing.T) string {
	dir := t.TempDir()
	for _, name := range []string{"XDG_CACHE_HOME", "HOME", "LocalAppData"} {
		t.Setenv(name, dir)
	}
	return dir
}

func setFlag(t *testing.T, name, value string) {
	before := flag.Lookup(name).Value.String()
	require.NoError(t, flag.Set(name, value))
	t.Cleanup(func() { require.NoError(t, flag.Set(name, before)) })
}

func earlyFaults(t rafttest.TB) {
	c := rafttest.New(t, 3, part3.NewNode)
	c.Crash(c.Server(2))
	c.Restart(c.Server(2))
	c.Lose(0.1)
	c.RunFor(2 * time.Second)
}

func TestFailedTestPrintsItsFaultsAndItsPicture(t *testing.T) {
	useCache(t)
	faults, file, _ := strings.Cut(outputOf("TestFails/seed=1", true, earlyFaults), "raftlab explore ")
	require.Contains(t, faults, "The faults:\n    0.000 s  server 2 crashes\n    0.000 s  server 2 starts\n    0.000 s  10% of the messages get lost\n")
	require.FileExists(t, strings.Trim(file, "\"\n"))
	require.Contains(t, outputOf("TestFails/seed=2", true, earlyFaults), "run this seed alone:\n  go test "+rafttest.BuildTags()+"raftkv/rafttest -run '^TestFails$' -rafttest.seed=2")
}

func TestPassingTestHasAPictureOnlyOnRequest(t *testing.T) {
	cache := useCache(t)
	require.Empty(t, outputOf("TestPasses", false, earlyFaults))
	files, err := os.ReadDir(cache)
	require.NoError(t, err)
	require.Empty(t, files)
	setFlag(t, "rafttest.explore", "true")
	setFlag(t, "test.v", "true")
	require.Contains(t, outputOf("TestPasses", false, earlyFaults), "raftlab explore ")
}

func TestSeedsFlagWithoutEachSeedWarns(t *testing.T) {
	setFlag(t, "rafttest.seeds", "1000")
	setFlag(t, "test.v", "true")
	require.Contains(t, outputOf("TestOne", false, earlyFaults), "rafttest.EachSeed")
	require.Empty(t, outputOf("TestMany/seed=3", false, earlyFaults))
}

type withoutData struct{ part5.Service }

func (withoutData) Data() map[string]string { panic("not written yet") }

func TestRecordingNeedsNoData(t *testing.T) {
	c := rafttest.NewKV(t, 3, func(id raft.ServerID, peers []raft.ServerID, disk *raft.MapStorage) (withoutData, rafttest.Effects) {
		s, effects := part5.NewService(id, peers, disk)
		return withoutData{s}, effects
	})
	c.Client().Put("x", "1")
	require.Equal(t, "1", c.Read("x"))
}

func TestCheckSingleLeaderExplainsALeaderThatIsCutOff(t *testing.T) {
	outputOf("TestFromThePosts", false, func(inner rafttest.TB) {
		c := rafttest.New(inner, 3, part3.NewNode)
		c.Isolate(c.CheckSingleLeader())
		defer func() { require.Regexp(t, "is cut off from it .* use WaitForLeader", recover()) }()
		c.CheckSingleLeader()
	})
}
