package main

import (
	"os"
	"strings"
	"testing"

	"raftkv/internal/published"
)

// The test binary is also raftlab: if its first argument is a command, it runs that command.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && !strings.HasPrefix(os.Args[1], "-") {
		main()
		return
	}
	published.Main(m)
}
