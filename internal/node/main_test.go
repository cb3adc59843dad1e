package node_test

import (
	"testing"

	"raftkv/internal/published"
)

func TestMain(m *testing.M) { published.Main(m) }
