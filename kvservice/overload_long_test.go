//go:build long

package kvservice

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// The disk takes four values of 1 MiB a second, and clients send forty. Those over the
// limit get Busy. The server carries out what it has accepted, and after the load it
// serves at once.
func TestSystemOverloadWithLargeValues(t *testing.T) {
	if ranAlone(t) {
		return
	}
	l := newLone(t, defaultTimeouts)
	l.disk.nanosPerKiB.Store(int64(250 * time.Microsecond))
	f := newFlood(t, 1<<20-100)
	used := watched(func() { f.run(40, 120, l.nodes[1].HTTPAddr()) })
	l.disk.nanosPerKiB.Store(0)
	f.running.Wait()
	t.Log(used, f.answers)
	require.Greater(t, f.answers["Busy"], 60, "the load was not too much")
	require.NotZero(t, f.answers["OK"])
	require.Zero(t, f.answers[""], "a request was not answered")
	require.Less(t, used.heap, uint64(256<<20))
	l.servesAtOnce()
	f.check(func(key string) string {
		_, body := l.post(1, "/get", `{"Key":"`+key+`"}`)
		return body
	})
}

// Three servers get requests in turn. Followers forward theirs, and each server has its
// own limits. The leader keeps its office: an overload must not cause an election.
func TestSystemOverloadOfACluster(t *testing.T) {
	disk := &slowDisk{}
	s := newSystemWith(t, func(s *system) {
		s.files, s.election = disk, 2*time.Second
		s.capacity = func() *capacity { return newCapacityWith(2<<20, 2<<20) }
	})
	leader := s.leader()
	s.eventually("it serves", func() bool {
		code, _ := s.post(leader, "/put", `{"Key":"x","Value":"1"}`)
		return code == 200
	})
	term := s.status(leader).Term
	var addresses []string
	for _, n := range s.nodes {
		addresses = append(addresses, n.HTTPAddr())
	}
	disk.nanosPerKiB.Store(int64(500 * time.Microsecond)) // 2 MiB/s, or 32 values
	f := newFlood(t, 64<<10)
	f.run(320, 640, addresses...)
	disk.nanosPerKiB.Store(0)
	f.running.Wait()
	t.Log(f.answers)
	require.Greater(t, f.answers["Busy"], 200, "the load was not too much")
	require.NotZero(t, f.answers["OK"])
	require.Zero(t, f.answers[""], "a request was not answered")
	require.Equal(t, term, s.status(leader).Term, "an overload has cost the leader its office")
	f.check(func(key string) string {
		_, body := s.post(leader, "/get", `{"Key":"`+key+`"}`)
		return body
	})
}

// Five hundred clients write at the same time, each over a connection of its own.
func TestSystemFiveHundredConnections(t *testing.T) {
	l := newLone(t, defaultTimeouts)
	var clients sync.WaitGroup
	for c := range 500 {
		clients.Go(func() {
			conn, err := net.Dial("tcp", l.nodes[1].HTTPAddr())
			if err != nil {
				t.Error(err)
				return
			}
			defer conn.Close()
			in := bufio.NewReader(conn)
			for i := range 5 {
				io.WriteString(conn, rawPost("/append", fmt.Sprintf(`{"Key":"k%d","Value":"%d."}`, c, i)))
				resp, err := http.ReadResponse(in, nil)
				if err != nil || resp.StatusCode != 200 {
					t.Error(resp, err)
					return
				}
				io.Copy(io.Discard, resp.Body)
			}
		})
	}
	clients.Wait()
	for c := range 500 {
		_, body := l.post(1, "/get", fmt.Sprintf(`{"Key":"k%d","Consistency":"stale"}`, c))
		require.Contains(t, body, `"Value":"0.1.2.3.4."`)
	}
}

func TestSystemManySlowClientsAreCutOff(t *testing.T) {
	slowClients(t, 80)
}
