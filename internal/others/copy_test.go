package main

import (
	"testing"

	"raftkv/internal/parttest/adapters"
)

func TestAdaptersWorkInTheReadersModule(t *testing.T) {
	t.Run("etcd", func(t *testing.T) { adapters.CheckCopy(t, "../..", "internal/others/etcd/etcd_test.go") })
	t.Run("hashicorp", func(t *testing.T) { adapters.CheckCopy(t, "../..", "internal/others/hashicorp/hashicorp_test.go") })
}
