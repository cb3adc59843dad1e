package kvtest

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/api"
)

// A new path fails this test unless the faults treat it as a write, or it is added to the list here.
func TestEveryOtherRequestIsAWrite(t *testing.T) {
	changesNoKey := []string{api.PathGet, api.PathScan, api.PathWatch, api.PathBatch, api.PathSession, api.PathSessionClose}
	isWrite := func(path, body string) bool {
		return (&call{request: []byte("POST " + path + " HTTP/1.1\r\n\r\n" + body)}).isWrite()
	}
	for _, path := range api.Paths() {
		want := !slices.Contains(changesNoKey, path)
		require.Equal(t, want, isWrite(path, "{}"), path)
		if name := api.BatchName(path); name != "" {
			require.Equal(t, want, isWrite(api.PathBatch, `{"Operations":[{"`+name+`":{`), "%s in a batch", name)
		}
	}
}
