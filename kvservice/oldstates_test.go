package kvservice

import (
	"fmt"
	"io"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"raftkv/api"
)

// The store of these tests takes three quarters of its memory limit. Old states (see oldstates.go) can
// hold half of that limit, which is two thirds of the store.
const oldKeys, oldValueBytes = 30, 10_000

func newNearlyFull(t *testing.T) *KVService {
	s, _ := newUpgraded(t, Config{ID: 1, MemoryBytes: oldKeys * oldValueBytes / 3 * 4})
	for i := range oldKeys {
		putKey(s, fmt.Sprint("k", i), strings.Repeat("v", oldValueBytes))
	}
	return s
}

// overwrite replaces the first n values by appending a byte to each, so the commands are much shorter
// than the values that they replace.
func overwrite(t *testing.T, s *KVService, n int) {
	for i := range n {
		requireStatus(t, s, api.StatusOK, api.PathAppend, fmt.Sprintf(`{"Key":"k%d","Value":"x"}`, i))
		synctest.Wait()
	}
}

func firstPage(t *testing.T, s *KVService) (next api.ScanRequest) {
	_, page := scanOf(t, s, api.ScanRequest{Limit: 1})
	return api.ScanRequest{After: page.Next, At: page.AppliedIndex, Limit: 1}
}

func TestScansExpireWhenTheirStatesHoldTooMuch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newNearlyFull(t)
		first := firstPage(t, s)
		for range 50 {
			overwrite(t, s, 2)
		}
		code, _ := scanOf(t, s, first)
		require.Equal(t, 200, code, "it holds two values, however often they change")

		overwrite(t, s, oldKeys/2)
		second := firstPage(t, s)
		overwrite(t, s, oldKeys/2)
		requireExpired(t, s, first)
		code, _ = scanOf(t, s, second)
		require.Equal(t, 200, code)

		overwrite(t, s, oldKeys)
		requireExpired(t, s, second)
	})
}

func TestDeletedKeysCountInOldStates(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newNearlyFull(t)
		scan := firstPage(t, s)
		for i := range oldKeys {
			requireStatus(t, s, api.StatusOK, api.PathDelete, fmt.Sprintf(`{"Key":"k%d"}`, i))
			synctest.Wait()
		}
		requireExpired(t, s, scan)
	})
}

func TestOneDownloadAlwaysEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newNearlyFull(t)
		var files []io.ReadCloser
		for range maxDownloads {
			files = append(files, s.downloadSnapshot(t.Context(), &request{query: url.Values{}}).File)
			overwrite(t, s, oldKeys)
		}
		_, err := io.ReadAll(files[1])
		require.ErrorIs(t, err, errNoMemoryForCopy)
		_, body, err := ReadSnapshotFile(files[0])
		require.NoError(t, err)
		_, err = io.ReadAll(body)
		require.NoError(t, err)
		synctest.Wait()
		require.Empty(t, s.old.copies)
		require.Empty(t, s.capacity.downloads)
	})
}

// This test waits for a mutex, so it cannot run in a synctest bubble.
func TestHashesThatWaitAreGivenUp(t *testing.T) {
	s := newNearlyFull(t)
	s.hashing.Lock() // as if a hash took long
	for range keptHashes + 2 {
		requireStatus(t, s, api.StatusOK, api.PathAdminHash, `{}`)
		for i := range oldKeys {
			putKey(s, fmt.Sprint("k", i), strings.Repeat("v", oldValueBytes))
		}
	}
	s.freeMemoryForState(0)
	holding := 0
	s.locked(func() {
		for _, h := range s.hashes {
			if h.state != nil {
				holding++
			}
		}
	})
	s.hashing.Unlock()
	s.background.Wait()
	require.Equal(t, 1, holding)
	require.Empty(t, s.old.copies)
}
