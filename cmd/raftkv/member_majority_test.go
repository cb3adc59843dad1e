//go:build unix

package main

import (
	"io"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/kvclient"
)

// A deposed leader does not know that server 4 was added, so no decision must rest on its list of members.
func TestUnconfirmedMembersAreShownButNotBelieved(t *testing.T) {
	t.Parallel()
	const members = `"Members":[{"ID":1,"Raft":"a:1","HTTP":"","Role":"voter"}]`
	for name, list := range map[string]string{
		"deposed leader": `{"RespStatus":"OK","Outcome":"applied","Index":0,"Voters":[1],"Leader":1,"Unconfirmed":true,` + members + `}`,
		"no leader":      `{"RespStatus":"NotLeader","Outcome":"not_applied"}`,
	} {
		t.Run(name, func(t *testing.T) {
			// The commands divide --timeout among their requests. In virtual time, no request can miss its part.
			synctest.Test(t, func(t *testing.T) {
				f := &clientFlags{endpoints: "http://127.0.0.1:1", timeout: 2 * time.Second}
				client := kvclient.New(f.list(), answerInMemory(func(path string) string {
					if path == api.PathStatus {
						return `{"RespStatus":"OK","Outcome":"applied","ID":1,"Configuration":{"Index":0,"Voters":[1]},` + members + `}`
					}
					return list
				}))
				defer client.Close()
				now, err := f.listMembers(t.Context(), client)
				require.NoError(t, err)
				require.True(t, now.Unconfirmed)
				require.Equal(t, []uint64{1}, now.Voters)

				_, err = remove(t.Context(), &memberCall{client: client, flags: f, notes: io.Discard}, []uint64{4})
				require.ErrorContains(t, err, "cannot read the members")
			})
		})
	}
}

func TestSystemChangeWithoutALiveMajorityNeedsForce(t *testing.T) {
	t.Parallel()
	for _, change := range []string{"remove", "demote"} {
		t.Run(change, func(t *testing.T) {
			t.Parallel()
			f := newFleet(t, 3)
			f.begin(3)
			stays := f.leader()
			dead, leaves := stays%3+1, (stays+1)%3+1
			f.kill(dead)
			f.knows(stays, leaves)
			client := kvclient.New([]string{f.http(stays), f.http(leaves)})
			defer client.Close()
			f.eventually("the leader misses the dead server", func() bool {
				now, err := client.Members(t.Context())
				return err == nil && !memberOf(now, uint64(dead)).Connected
			})
			before := f.status().Configuration.Index

			f.refuses(api.ExitRefused, "or use --force", "member", change, strconv.Itoa(leaves))
			f.must("put", "k", "v")
			require.Equal(t, before, f.status().Configuration.Index)

			// The forced change gets into the log, and commits when the dead server is back.
			forced := []string{"member", change, strconv.Itoa(leaves), "--force", "--timeout", "1m"}
			cmd := f.command(forced...)
			require.NoError(t, cmd.Start())
			defer func() { _, _ = cmd.Process.Kill(), cmd.Wait() }()
			f.eventually("the change has begun", func() bool { return f.status().Configuration.Index > before })
			f.start(dead)
			f.knows(stays, dead)
			f.eventually("the change is complete", func() bool { return f.run(forced...).code == api.ExitOK })
			want := slices.Sorted(slices.Values([]uint64{uint64(stays), uint64(dead)}))
			f.eventually("two voters are left", func() bool { return slices.Equal(want, f.status().Configuration.Voters) })
		})
	}
}

func TestEndpointWithoutAHostIsLocal(t *testing.T) {
	t.Parallel()
	f := clientFlags{endpoints: ":1, https://:2,host:3"}
	require.Equal(t, []string{"127.0.0.1:1", "https://127.0.0.1:2", "host:3"}, f.list())
}
