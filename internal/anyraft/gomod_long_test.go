//go:build long

package anyraft

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRaftsModuleCanBeInAnyFolder(t *testing.T) {
	for _, folder := range []string{"../my raft", "../Übung (2)/raft", "./inside/my raft"} {
		t.Run(folder, func(t *testing.T) {
			p, err := chosen(t, withRaftIn(t, folder), "web").Service.Build(t.Context())
			require.NoError(t, err)
			require.NoError(t, p.Close())
		})
	}
}
