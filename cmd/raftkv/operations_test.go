package main

import (
	"cmp"
	"fmt"
	"slices"
	"testing"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/kvclient"
)

// writePaths returns the paths of the API that write one key.
func writePaths() []string {
	return slices.DeleteFunc(api.Paths(), func(path string) bool { return api.BatchName(path) == "" || path == api.PathGet })
}

func TestEveryWriteHasACommand(t *testing.T) {
	for _, path := range writePaths() {
		found := slices.ContainsFunc(rootCommand().Commands(), func(cmd *cobra.Command) bool { return "/"+cmd.Name() == path })
		assert.True(t, found, "write the command %s in cmd/raftkv/keys.go, and add it to rootCommand in main.go", opOf(path))
		assert.Contains(t, txnCommand().Long, api.BatchName(path), "the help in cmd/raftkv/txn.go must say whether a transaction can contain it")
	}
}

func TestSessionFileHoldsEveryWrite(t *testing.T) {
	// What releases have written. Add an operation when you release it, and never change a number.
	released := map[kvclient.Op]int{"put": 1, "append": 1, "cas": 1, "delete": 1, "add": 2, "renew": 2, "txn": 2}
	next := 0
	for _, format := range released {
		next = max(next, format+1)
	}
	for _, path := range writePaths() {
		w := kvclient.Write{Op: opOf(path), Key: "k"}
		if w.Op != kvclient.OpCAS {
			w.IfVersion = new(uint64(1))
		}
		format := cmp.Or(released[w.Op], next) // with a released format, an older raftkv would call the file damaged
		require.LessOrEqual(t, format, sessionFormat, "raise sessionFormat in cmd/raftkv/sessionfile.go")
		requireReadBack(t, w)
		txn := kvclient.Write{Op: kvclient.OpTxn, Txn: &kvclient.Txn{Operations: []kvclient.Write{w}}}
		requireReadBack(t, txn)
	}
	require.False(t, validWrite(kvclient.Write{Op: kvclient.OpCheck, Key: "k", IfVersion: new(uint64(1))}), "a check is never alone")
}

// requireReadBack checks that a session file with this pending write has the newest format, and can be read.
func requireReadBack(t *testing.T, pending kvclient.Write) {
	t.Helper()
	saved := sections{"a": {ClientID: "c", LastRequestID: 1, Pending: &pending}}
	data, err := saved.bytes()
	require.NoError(t, err)
	require.Contains(t, string(data), fmt.Sprintf(`"Format": %d,`, sessionFormat), pending.Op)
	read, err := parseSections(data)
	require.NoError(t, err, "see validWrite in cmd/raftkv/sessionfile.go: %s", data)
	require.Equal(t, saved, read)
}
