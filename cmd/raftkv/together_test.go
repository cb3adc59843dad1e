package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/kvclient"
)

// refusing returns the answer of one of three servers, which refuses some others as foreign.
func refusing(id uint64, foreign ...uint64) nodeView {
	v := sees(id, "follower", 1, 2, 1)
	v.Status.RespStatus, v.Status.Outcome = api.StatusOK, api.OutcomeApplied
	v.Status.Foreign, v.Status.Configuration.Index = foreign, 5
	return v
}

// withVoters changes the configuration in an answer.
func withVoters(v nodeView, index uint64, voters ...uint64) nodeView {
	v.Status.Configuration = api.Configuration{Index: index, Voters: voters}
	return v
}

// withSnapshot gives a server a snapshot and a leader.
func withSnapshot(v nodeView, leader uint64) nodeView {
	v.Status.SnapshotIndex, v.Status.Leader = 4, leader
	return v
}

func ofCluster(v nodeView, cluster string) nodeView {
	v.Status.Cluster = cluster
	return v
}

func TestWhichServersBelongTogether(t *testing.T) {
	const oneAgainstTwo = "server 1 at host:1 belongs to cluster c, but server 2 at host:2 and server 3 at host:3 belong to another cluster with the id c"
	for name, tc := range map[string]struct {
		views    []nodeView
		split    string
		outcasts []uint64
		unseen   string
	}{
		"healthy":                {views: []nodeView{refusing(1), refusing(2), refusing(3)}},
		"three first members":    {views: []nodeView{withVoters(refusing(1), 0, 1, 2, 3), refusing(2)}},
		"shrunk to one":          {views: []nodeView{withVoters(refusing(1), 9, 1), refusing(2)}},
		"the first member joins": {views: []nodeView{withVoters(refusing(1), 0, 1), withVoters(refusing(2), 3, 1), withVoters(refusing(3), 0)}},
		"repaired, not added":    {views: []nodeView{withVoters(refusing(1), 0), refusing(2, 1), refusing(3, 1)}},
		"a new server has the founder's snapshot": {
			views: []nodeView{withSnapshot(withVoters(refusing(3), 0, 1), 2), refusing(1), refusing(2)},
		},
		"and also the founder's id": {views: []nodeView{withSnapshot(withVoters(refusing(1), 0, 1), 2), refusing(2), refusing(3)}},
		"and has lost its leader":   {views: []nodeView{withSnapshot(withVoters(refusing(1), 0, 1), 0), refusing(2), refusing(3)}},
		"the founder leads an earlier cluster": {
			views: []nodeView{withSnapshot(withVoters(refusing(1), 0, 1), 1), refusing(2), refusing(3)}, split: oneAgainstTwo,
		},
		"the founder began again, and is cut off": {
			views: []nodeView{withVoters(refusing(1), 0, 1), refusing(2), refusing(3)}, split: oneAgainstTwo,
		},
		"only the wrong server has noticed": {
			views: []nodeView{refusing(1, 2, 3), refusing(2), refusing(3)}, split: oneAgainstTwo, outcasts: []uint64{1},
		},
		"only the others have noticed": {
			views: []nodeView{refusing(1), refusing(2, 1), refusing(3, 1)}, split: oneAgainstTwo, outcasts: []uint64{1},
		},
		"only the wrong server answers": {
			views: []nodeView{refusing(1, 2, 3)}, outcasts: []uint64{1}, unseen: "server 1 at host:1 does not belong together with servers 2, 3",
		},
		"a forgotten server calls": {
			views: []nodeView{withVoters(refusing(1, 2), 0, 1)}, unseen: "server 1 at host:1 does not belong together with server 2",
		},
		"two of four": {
			views: []nodeView{withVoters(refusing(1, 3, 4), 5, 1, 2, 3, 4)}, outcasts: []uint64{1}, unseen: "server 1 at host:1 does not belong together with servers 3, 4",
		},
		"another id can be a slip in --endpoints": {
			views: []nodeView{ofCluster(refusing(1), "d"), refusing(2), refusing(3)},
			split: "server 1 at host:1 belongs to cluster d, but server 2 at host:2 and server 3 at host:3 belong to cluster c",
		},
	} {
		t.Run(name, func(t *testing.T) {
			var outcasts []uint64
			for _, v := range tc.views {
				if isOutcast(v, tc.views) {
					outcasts = append(outcasts, v.Status.ID)
				}
			}
			assert.Equal(t, tc.outcasts, outcasts)
			views := append(tc.views, nodeView{Endpoint: "down"})
			split, _, _ := strings.Cut(describeSplit(views), ";")
			assert.Equal(t, tc.split, split)
			unseen, _, _ := strings.Cut(strings.Join(unseenForeigners(views), "\n"), ": ")
			assert.Equal(t, tc.unseen, unseen)
			assert.Contains(t, strings.Join(warnings(views), "\n"), tc.split+tc.unseen)
		})
	}
}

// reporting returns a proxy for a node, which answers /status with the given view.
func reporting(t *testing.T, node string, v nodeView) *gate {
	g := newGate(t, node)
	g.set(func(w http.ResponseWriter, r request, forward func() (int, []byte)) {
		if r.path != api.PathStatus {
			pass(w, forward)
			return
		}
		assert.NoError(t, json.NewEncoder(w).Encode(v.Status))
	})
	return g
}

func TestOneWrongDiskStopsNoCommand(t *testing.T) {
	t.Parallel()
	wrong := reporting(t, startNode(t).HTTPAddr(), withoutALeader(refusing(1, 2, 3)))
	right := reporting(t, startNode(t).HTTPAddr(), withoutALeader(refusing(2, 1)))
	require.Zero(t, newShell(t, right.URL).run("put", "k", "right").code)
	s := newShell(t, wrong.URL, right.URL)
	// On a busy machine both can miss the survey.
	require.Eventually(t, func() bool {
		got := s.run("get", "k", "--consistency", "stale")
		return got.stdout == "right\n" && strings.Contains(got.stderr, "using only "+right.URL)
	}, 30*time.Second, time.Millisecond)
	require.Eventually(t, func() bool {
		got := s.run("check")
		return got.code == api.ExitRefused && strings.Contains(got.stderr, "server 1 at "+wrong.URL)
	}, 30*time.Second, time.Millisecond)

	s = newShell(t, wrong.URL, reporting(t, "", withoutALeader(refusing(1, 2, 3))).URL)
	require.Eventually(t, func() bool {
		got := s.run("get", "k", "--consistency", "stale")
		return got.code == api.ExitRefused && strings.Contains(got.stderr, "or hold another cluster's data")
	}, 30*time.Second, time.Millisecond)
}

func withoutALeader(v nodeView) nodeView {
	v.Status.Leader = 0
	return v
}

// The wrong server answers at once, and the others are slow.
func TestSurveyWaitsLongerAfterAnAnswerThatNoOtherServerBacks(t *testing.T) {
	for name, tc := range map[string]struct {
		first    nodeView
		answered int
	}{
		"a follower of a leader": {refusing(1), 1},
		"no leader":              {withoutALeader(refusing(1)), 2},
		"the only voter":         {withVoters(refusing(1), 0, 1), 2},
	} {
		synctest.Test(t, func(t *testing.T) {
			var asked atomic.Int32
			client := kvclient.New([]string{"a:1", "b:1"}, answerInMemory(func(string) string {
				if asked.Add(1) > 1 {
					time.Sleep(noticeTimeout / 2)
				}
				answer, _ := json.Marshal(tc.first.Status)
				return string(answer)
			}))
			assert.Len(t, survey(t.Context(), client, []string{"a:1", "b:1"}, surveyGrace), tc.answered, name)
			assert.NoError(t, client.Close())
			time.Sleep(noticeTimeout)
		})
	}
}

// answerInMemory makes a client get its answers from a function, without a socket.
func answerInMemory(answer func(path string) string) kvclient.Option {
	return func(_ *kvclient.KVClient, transport *http.Transport) {
		transport.DialContext = func(context.Context, string, string) (net.Conn, error) {
			client, server := net.Pipe()
			go func() {
				defer server.Close()
				if r, err := http.ReadRequest(bufio.NewReader(server)); err == nil {
					_, _ = io.Copy(io.Discard, r.Body)
					fmt.Fprint(server, "HTTP/1.0 200 OK\r\nContent-Type: application/json\r\n\r\n"+answer(r.URL.Path))
				}
			}()
			return client, nil
		}
	}
}

func TestStatusGivesTheConfigurationOfEachCluster(t *testing.T) {
	views := []nodeView{ofCluster(withVoters(refusing(1), 9, 1), "d"), withVoters(refusing(2), 0, 1, 2, 3)}
	require.Regexp(t, `\nserver 1 at host:1: configuration 9: voters 1\n(  not finished.*\n)?server 2 at host:2: configuration 0: voters 1, 2, 3\n$`,
		printedStatus(t, formatSimple, views))
	require.Contains(t, printedStatus(t, formatJSON, append(views, withVoters(refusing(3), 0, 1, 2, 3))), `{"Leader":0,"Configuration":{"Index":0,"Voters":[1,2,3]`)
	require.Contains(t, printedStatus(t, formatSimple, views[1:]), "\nconfiguration 0: voters 1, 2, 3\n")
}

func printedStatus(t *testing.T, format string, views []nodeView) string {
	var out strings.Builder
	var cmd cobra.Command
	cmd.SetOut(&out)
	require.NoError(t, (&clientFlags{format: format}).printStatus(&cmd, views))
	return out.String()
}
