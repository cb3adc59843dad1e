package rafttest_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"raftkv/rafttest"
	"raftkv/rafttest/part3"
	"raftkv/rafttest/part5"
)

func firstLine(failure string) string {
	line, _, _ := strings.Cut(failure, "\n")
	return line
}

func TestFirstSentenceNamesTheObstacle(t *testing.T) {
	for says, story := range map[string]func(c *rafttest.Cluster){
		"no server can reach a majority$": func(c *rafttest.Cluster) {
			c.Isolate(c.Servers()...)
			c.WaitForLeader()
		},
		"^Leader change: a is lost: .* which Raft allows": func(c *rafttest.Cluster) {
			c.Commit("first")
			a := c.Submit("a")
			c.Isolate(a.Server)
			a.WaitCommitted()
		},
		"has become the leader without that entry, which Raft allows": func(c *rafttest.Cluster) {
			c.Submit("a")
			b := c.Submit("b")
			c.Isolate(b.Server)
			b.WaitCommitted()
		},
		`a function started by Go has also submitted "b"$`: func(c *rafttest.Cluster) {
			c.Go(func() { c.Commit("b") })
			c.Commit("a")
			c.WaitAllApplied("a")
		},
	} {
		failure := failureOf(1, func(t rafttest.TB) { story(rafttest.New(t, 3, part3.NewNode)) })
		assert.Regexp(t, says, firstLine(failure))
	}
}

func TestExpectNamesAClientThatWritesItsKey(t *testing.T) {
	failure := failureOf(1, func(t rafttest.TB) {
		c := rafttest.NewKV(t, 3, part5.NewService)
		client := c.Client()
		client.Put("x", "a")
		c.Go(func() {
			for range 5 {
				client.Append("x", "b")
			}
		})
		c.Expect("x", "a")
	})
	assert.Regexp(t, "^Expect: client A was still writing x", firstLine(failure))
}
