package server_test

import (
	"bytes"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/raft/server"
	"raftkv/raft/storage"
)

func TestDamageToTheLastWriteIsNoticedAfterACleanStop(t *testing.T) {
	inSite(t, 1, func(s *site) {
		c := new(counter)
		s.openIdle(c)
		_, err := c.Apply(s.Context(), []byte("the last write"))
		require.NoError(s, err)
		require.NoError(s, c.Stop())

		log := filepath.Join("data", "log-0000000001")
		s.disks[1].BitFlip(log, int64(bytes.Index(s.disks[1].ReadFile(log), []byte("the last write"))))
		_, err = server.OpenMachine(s.config(1), counterState{new(counter)}, 1000)
		require.ErrorAs(s, err, new(*storage.CorruptError))
	})
}
