package kvservice

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// If its disk is nearly full, the leader refuses what needs room, and goes on with the rest.
func TestNearlyFullDiskRefusesWritesInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, r := newInstant(t, nil)
		ask := func(path, body, status string) {
			t.Helper()
			_, answer := post(s, path, body)
			require.Contains(t, answer, `"RespStatus":"`+status+`"`)
		}
		ask("/put", `{"Key":"x","Value":"1"}`, "OK")
		r.full = true
		<-time.After(roomCheck)
		for _, write := range []struct{ path, body string }{
			{"/put", `{"Key":"x","Value":"2"}`},
			{"/append", `{"Key":"x","Value":"2"}`},
			{"/cas", `{"Key":"x","CompareValue":"1","Value":"2"}`},
			{"/batch", `{"Operations":[{"Get":{"Key":"x"}},{"Put":{"Key":"x","Value":"2"}}]}`},
		} {
			ask(write.path, write.body, "DiskFull")
		}
		_, answer := post(s, "/get", `{"Key":"x"}`)
		require.Contains(t, answer, `"Value":"1"`)
		ask("/get", `{"Key":"x","Consistency":"log"}`, "OK")
		ask("/delete", `{"Key":"x"}`, "OK")
		require.Contains(t, scrape(t, s), "raftkv_disk_free_bytes 1e+06\n")
		r.full = false
		<-time.After(roomCheck)
		ask("/put", `{"Key":"x","Value":"3"}`, "OK")
	})
}
