package rafttest

import (
	"fmt"
	"slices"
	"strings"
	"sync"
)

// This file keeps the recordings of a test's clusters apart, and chooses the one that the report describes.

// mostRecent is how many clusters of a test can keep their events. A test may start thousands in a loop.
const mostRecent = 16

// recordedTest has the recordings of a test's clusters.
type recordedTest struct {
	mu     sync.Mutex   // guards the recordings too, because the clusters of a test can run in several goroutines
	all    []*recording // in the order in which the test has started the clusters
	recent []*recording // those that keep their events; the last one belongs to the cluster that has run last
}

// recordedTests has the *recordedTest of each running test, by the test's name.
var recordedTests sync.Map

// newRecording begins the recording of a cluster. The first call in a test arranges the report at the test's end.
func newRecording(t finishingTB, c *Cluster) *recording {
	t.Helper()
	stored, known := recordedTests.LoadOrStore(t.Name(), new(recordedTest))
	test := stored.(*recordedTest)
	if !known {
		warnOfSingleSeed(t)
		t.Cleanup(func() {
			t.Helper()
			recordedTests.Delete(t.Name())
			test.report(t)
		})
	}
	r := &recording{test: test, c: c, states: map[*Server]*recordedState{}}
	test.mu.Lock()
	defer test.mu.Unlock()
	test.all = append(test.all, r)
	return r
}

// countClusters returns how many clusters with this seed have been started with t, or with a test that contains t.
func countClusters(t TB, seed uint64) (count int) {
	levels := strings.Split(t.Name(), "/")
	for i := range levels {
		if test, known := recordedTests.Load(strings.Join(levels[:i+1], "/")); known {
			count += test.(*recordedTest).count(seed)
		}
	}
	return count
}

// count returns how many of the test's clusters have this seed.
func (test *recordedTest) count(seed uint64) (count int) {
	test.mu.Lock()
	defer test.mu.Unlock()
	for _, r := range test.all {
		if r.c.seed == seed {
			count++
		}
	}
	return count
}

// use notes that the cluster of r is running. The cluster that ran before it always keeps its events, so a test can
// alternate between two. Older ones keep theirs as long as they have at most mostEvents in all.
func (test *recordedTest) use(r *recording) {
	if n := len(test.recent); n > 0 && test.recent[n-1] == r {
		return
	}
	test.recent = append(slices.DeleteFunc(test.recent, func(other *recording) bool { return other == r }), r)
	events := 0
	for i := len(test.recent) - 3; i >= 0; i-- {
		old := test.recent[i]
		if events += len(old.events); events > mostEvents || len(test.recent)-i > mostRecent {
			old.dropAll()
			test.recent = slices.Delete(test.recent, i, i+1)
		}
	}
}

// subject returns the recording that the report describes: that of the cluster which has failed the test, or else of
// the one that has run last. If the test has several clusters, it also returns a line that says which one that is.
func (test *recordedTest) subject() (r *recording, which string) {
	r, why := test.recent[len(test.recent)-1], "ran last"
	if i := slices.IndexFunc(test.all, func(r *recording) bool { return r.c.failure != "" }); i >= 0 {
		r, why = test.all[i], "failed"
	}
	if len(test.all) > 1 {
		which = fmt.Sprintf("The test started %d clusters. This report describes only cluster %d, which %s.\n",
			len(test.all), slices.Index(test.all, r)+1, why)
	}
	return r, which
}
