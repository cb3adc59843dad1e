package rafttest_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/rafttest"
	"raftkv/rafttest/part3"
)

// crashedCluster returns a new cluster whose leader has crashed.
func crashedCluster(t rafttest.TB) *rafttest.Cluster {
	c := rafttest.New(t, 3, part3.NewNode)
	c.CrashLeader()
	return c
}

// failWithoutAStep makes a cluster from crashedCluster fail its innerTest, although no event has happened in it.
func failWithoutAStep(t *testing.T, c *rafttest.Cluster) {
	require.Panics(t, func() {
		for _, s := range c.Servers() {
			if !s.Running() {
				s.Submit("x=1")
			}
		}
	})
}

func startClusters(t rafttest.TB, n int) {
	for range n {
		rafttest.New(t, 3, part3.NewNode)
	}
}

func TestReportSaysWhichClusterItDescribes(t *testing.T) {
	useCache(t)
	require.NotContains(t, outputOf("TestOne", true, earlyFaults), "clusters")

	report := outputOf("TestTwo", true, func(inner rafttest.TB) {
		crashedCluster(inner)
		startClusters(inner, 1)
	})
	require.Contains(t, report, "The test started 2 clusters. This report describes only cluster 2, which ran last.\nThe run had no faults.")

	report = outputOf("TestThree", true, func(inner rafttest.TB) {
		c := crashedCluster(inner)
		startClusters(inner, 2)
		failWithoutAStep(t, c)
	})
	require.Regexp(t, `only cluster 1, which failed\.\nThe faults:\n.* crashes\nTo step through`, report)
}

func TestRecordingSurvivesAlternatingClusters(t *testing.T) {
	record := func(others int) []string {
		return recordedLines(t, func(inner rafttest.TB) {
			clusters := []*rafttest.Cluster{crashedCluster(inner)}
			for range others {
				clusters = append([]*rafttest.Cluster{rafttest.New(inner, 3, part3.NewNode)}, clusters...)
			}
			for range 3 {
				for _, c := range clusters {
					c.RunFor(time.Second)
				}
			}
		})
	}
	alone := record(0)
	require.Contains(t, strings.Join(alone, ""), `"Kind":"crash"`)
	require.Equal(t, alone, record(1))
	require.Equal(t, alone, record(rafttest.MostRecent-1))
	require.Contains(t, record(rafttest.MostRecent)[0], `"Dropped":true`)
}

func TestAClusterWhoseEventsWereDroppedStillReportsItsFaults(t *testing.T) {
	useCache(t)
	report := outputOf("TestMany", true, func(inner rafttest.TB) {
		c := crashedCluster(inner)
		startClusters(inner, rafttest.MostRecent)
		failWithoutAStep(t, c)
	})
	require.Regexp(t, `only cluster 1, which failed\.\nThe faults:\n.* crashes\nThere is no picture`, report)
}
