//go:build long

package rafttest_test

import (
	"testing"

	"raftkv/internal/parttest/adapters"
)

// The module internal/others has the same test for its two adapters.
func TestAdaptersWorkInTheReadersModule(t *testing.T) {
	t.Run("bothways", func(t *testing.T) {
		adapters.CheckCopy(t, "..", "docs/bothways/election_test.go", "docs/bothways/election.go")
	})
	t.Run("part1", func(t *testing.T) { adapters.CheckCopy(t, "..", "rafttest/part1/part1.go") })
	t.Run("example", func(t *testing.T) { adapters.CheckCopy(t, "..", "rafttest/internal/example/adapter.go") })
}
