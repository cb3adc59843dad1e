package etcdtest

import (
	"context"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// links holds the proxies through which the etcd members reach each other, so that a test can cut a
// member off.
type links struct {
	addresses []string

	mu       sync.Mutex
	cut      int    // the member that is cut off; -1 for none
	cutID    string // that member's id, as it appears in the header X-Server-From of its requests
	requests map[*http.Request]func()
}

func newLinks(t *testing.T, peers []string) *links {
	t.Helper()
	l := &links{cut: -1, requests: map[*http.Request]func(){}}
	for to, peer := range peers {
		proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: peer})
		proxy.FlushInterval, proxy.ErrorLog = -1, log.New(io.Discard, "", 0)
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			ctx, cancel := context.WithCancel(r.Context())
			defer cancel()
			endIfCut := func() {
				if l.cut >= 0 && (l.cut == to || l.cutID == r.Header.Get("X-Server-From")) {
					cancel()
				}
			}
			l.locked(func() { l.requests[r] = endIfCut; endIfCut() })
			defer l.locked(func() { delete(l.requests, r) })
			proxy.ServeHTTP(w, r.WithContext(ctx))
		}))
		t.Cleanup(server.Close)
		l.addresses = append(l.addresses, server.Listener.Addr().String())
	}
	return l
}

func (l *links) locked(f func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f()
}

func (l *links) isCut(i int) (cut bool) {
	l.locked(func() { cut = l.cut == i })
	return cut
}

// Cut cuts member i off from the other members until Heal or the next Cut. Clients still reach the
// member. Cut returns when the member knows that it has no leader, and the other members have a leader.
func (c *Cluster) Cut(i int) {
	client := c.Dial()
	defer client.Close()
	Eventually("the member does not notice the cut", func(ctx context.Context) error {
		s, err := client.Status(ctx, c.Clients[i])
		if err != nil {
			return err
		}
		c.links.locked(func() {
			c.links.cut, c.links.cutID = i, fmt.Sprintf("%x", s.Header.MemberId)
			for _, endIfCut := range c.links.requests {
				endIfCut()
			}
		})
		if s.Leader != 0 {
			return fmt.Errorf("it follows %x", s.Leader)
		}
		return nil
	})
	c.Leader()
}

// Heal ends a Cut.
func (c *Cluster) Heal() { c.links.locked(func() { c.links.cut = -1 }) }

// Compact writes a key, and then makes etcd discard all revisions from before that write.
func (c *Cluster) Compact() {
	client := c.Dial()
	defer client.Close()
	Eventually("no compaction", func(ctx context.Context) error {
		ctx = clientv3.WithRequireLeader(ctx)
		r, err := client.Put(ctx, "etcdtest", "")
		if err == nil {
			_, err = client.Compact(ctx, r.Header.Revision)
		}
		return err
	})
}

// Password is the password of every user that RequireUsers creates.
const Password = "secret"

// RequireUsers turns on authentication. The user "writer" can read and write the keys that begin with
// prefix, and "reader" can only read them. After this call, Dial logs in as root.
func (c *Cluster) RequireUsers(prefix string) {
	client, ctx := c.Dial(), c.t.Context()
	defer client.Close()
	for user, can := range map[string]clientv3.PermissionType{
		"root": clientv3.PermissionType(clientv3.PermReadWrite), "writer": clientv3.PermissionType(clientv3.PermReadWrite),
		"reader": clientv3.PermissionType(clientv3.PermRead),
	} {
		_, err := client.RoleAdd(ctx, user)
		require.NoError(c.t, err)
		_, err = client.RoleGrantPermission(ctx, user, prefix, clientv3.GetPrefixRangeEnd(prefix), can)
		require.NoError(c.t, err)
		_, err = client.UserAdd(ctx, user, Password)
		require.NoError(c.t, err)
		_, err = client.UserGrantRole(ctx, user, user)
		require.NoError(c.t, err)
	}
	_, err := client.AuthEnable(ctx)
	require.NoError(c.t, err)
	c.password = Password
}
