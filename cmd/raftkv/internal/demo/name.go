package demo

import (
	"crypto/rand"
	"fmt"
	"path/filepath"
	"strings"

	"raftkv/raft/server"
)

const namePrefix = "raftkv-demo-"

// clusterName returns the name of the cluster in folder, or a random one if the folder is new.
//
// A folder keeps its name, because the servers refuse a directory whose cluster has another.
func clusterName(folder string) string {
	for id := 1; id <= maxDemoNodes; id++ {
		if stored, err := server.StoredIdentity(dataDir(folder, id)); err == nil { // a server reports its own damage
			return stored.ClusterName
		}
	}
	return namePrefix + strings.ToLower(rand.Text()[:8])
}

// IsClusterName reports whether a demo has chosen this name for its cluster.
func IsClusterName(name string) bool { return strings.HasPrefix(name, namePrefix) }

func dataDir(folder string, id int) string { return filepath.Join(folder, fmt.Sprintf("node-%d", id)) }
