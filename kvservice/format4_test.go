package kvservice

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/kvservice/store"
)

// Format 4 is also the newest format, so code can easily confuse "format 4" with "the newest format".
// The tests in this file pin down which of the two each rule means, and fail if a later format exposes
// such a confusion.

// serveFormat4 is like serve, but the store has format 4. The other members say that they can read the
// newest format.
func serveFormat4(t *testing.T) (*KVService, *scriptedRaft) {
	s, r := serveFormat1(t)
	r.call = func([]byte) ([]byte, error) { return fmt.Append(nil, "OK\n", store.NewestFormat), nil }
	_, _, err := r.append(store.Command{Kind: store.KindAdd, Key: "n"}.Encode())
	require.NoError(t, err)
	r.commit()
	synctest.Wait()
	require.Equal(t, api.FormatTxn, s.format())
	return s, r
}

func TestUpgradeReachesTheNewestFormat(t *testing.T) {
	for _, start := range []func(*testing.T) (*KVService, *scriptedRaft){serveFormat1, serveFormat4} {
		synctest.Test(t, func(t *testing.T) {
			s, r := start(t)
			r.call = func([]byte) ([]byte, error) { return fmt.Append(nil, "OK\n", store.NewestFormat), nil }
			_, answer := post2(s, r, api.PathAdminUpgrade, `{}`)
			require.Contains(t, answer, fmt.Sprintf(`"Format":%d`, store.NewestFormat))
		})
	}
}

func TestFormat4ForwardsLongKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, r := serveFormat4(t)
		s.follow(r, 2, 2)
		r.call = func(payload []byte) ([]byte, error) {
			if strings.HasPrefix(string(payload), readIndexPath) {
				return []byte("OK\n3"), nil
			}
			return []byte("OK\n" + `{"RespStatus":"OK","Outcome":"applied"}`), nil
		}
		w := postKeyed(s, api.PathDelete, longKey, `{"Key":"x"}`)
		require.Equal(t, http.StatusOK, w.Code, w.Body.String())
	})
}

func TestFormat4TakesOnlyVotersThatReadIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, r := serveFormat4(t)
		r.call = func([]byte) ([]byte, error) { return []byte(readsFormat1), nil }
		require.NotNil(t, s.refuseOlderVoters(t.Context(), []uint64{4}), "a program of format 1")
		r.call = func([]byte) ([]byte, error) { return []byte("OK\n4"), nil }
		require.Nil(t, s.refuseOlderVoters(t.Context(), []uint64{4}), "a program of format 4")
	})
}
