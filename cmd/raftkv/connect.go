package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"time"

	"raftkv/kvclient"
)

const (
	// noticeTimeout limits how long a command looks for a server before it says that there is none.
	noticeTimeout = 700 * time.Millisecond

	// surveyGrace is the extra time that survey gives to the slower endpoints after the first answer.
	surveyGrace = 100 * time.Millisecond

	// waitingNotice is how often a command that has no result yet asks the servers for their status.
	waitingNotice = 3 * time.Second
)

// connect checks the flags and the endpoints, and returns a client. It says on stderr if no server
// runs.
func (f *clientFlags) connect(ctx context.Context, stderr io.Writer, a action) (*kvclient.KVClient, error) {
	if err := f.check(); err != nil {
		return nil, err
	}
	client, err := f.client(stderr)
	if err != nil {
		return nil, err
	}
	if a.silent || !f.noticeNoServer(ctx, stderr) || a.eachServer || len(f.list()) == 1 {
		return client, nil
	}
	ctx, cancel := context.WithTimeout(ctx, min(f.timeout, noticeTimeout))
	defer cancel()
	if err := oneCluster(survey(ctx, client, f.list(), surveyGrace)); err != nil {
		return nil, errors.Join(f.stillUnknown(err), client.Close())
	}
	return client, nil
}

// noticeNoServer reports whether any endpoint accepts a connection, and prints a warning if none does. The
// command then keeps trying, because a server may be starting.
func (f *clientFlags) noticeNoServer(ctx context.Context, stderr io.Writer) (found bool) {
	ctx, cancel := context.WithTimeout(ctx, min(f.timeout, noticeTimeout))
	defer cancel()
	reached := make(chan bool, len(f.list()))
	for _, e := range f.list() {
		u, _ := parseEndpoint(e) // check has validated it
		go func() {
			address := net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), u.Scheme))
			conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
			reached <- err == nil && conn.Close() == nil
		}()
	}
	for range f.list() {
		if <-reached {
			return true
		}
	}
	if !errors.Is(ctx.Err(), context.Canceled) {
		warn(stderr, "no server runs at %s; start some with `raftkv demo`, or set --endpoints; trying for %v",
			f.endpoints, f.timeout)
	}
	return false
}

// noticeWaiting prints a line whenever the servers stop answering or lose their leader, until stop
// is called.
func (f *clientFlags) noticeWaiting(ctx context.Context, stderr io.Writer, client *kvclient.KVClient, a action) (stop func()) {
	if a.silent || a.eachServer {
		return func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	wg.Go(func() {
		for said := ""; ; {
			select {
			case <-ctx.Done():
				return
			case <-time.After(waitingNotice):
			}
			limited, cancel := context.WithTimeout(ctx, waitingNotice)
			problem := whyUnavailable(survey(limited, client, f.list(), noticeTimeout))
			cancel()
			if problem != "" && problem != said && ctx.Err() == nil {
				warn(stderr, "waiting: %s at %s", problem, f.endpoints)
			}
			said = problem
		}
	})
	return func() { cancel(); wg.Wait() }
}

// whyUnavailable says why the servers that have answered cannot serve requests, or returns "" if they can.
func whyUnavailable(answered []nodeView) string {
	switch {
	case len(answered) == 0:
		return "no server answers"
	case !slices.ContainsFunc(answered, func(v nodeView) bool { return v.Status.Leader != 0 }):
		return "no server knows a leader"
	}
	return ""
}

// survey asks all endpoints for their status, and returns those that answer. If the first answer takes the
// time d, the other endpoints get a further d plus grace. So a server that hangs does not delay the
// command for long.
func survey(ctx context.Context, client *kvclient.KVClient, endpoints []string, grace time.Duration) (answered []nodeView) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	began := time.Now()
	views := atOnce(endpoints, func(endpoint string) nodeView {
		status, err := client.Status(ctx, endpoint)
		if err == nil {
			time.AfterFunc(time.Since(began)+grace, cancel)
		}
		return nodeView{Endpoint: endpoint, Status: status}
	})
	for _, v := range views {
		if v.Status != nil {
			answered = append(answered, v)
		}
	}
	return answered
}

// oneCluster returns an error if the servers belong to different clusters. A client could otherwise write
// to one cluster and read from another.
func oneCluster(answered []nodeView) error {
	for _, v := range answered {
		if first := answered[0]; v.Status.Cluster != first.Status.Cluster {
			return refused("nothing was done: %s belongs to cluster %s, but %s belongs to cluster %s; set --endpoints to one "+
				"cluster. Each `raftkv snapshot restore` makes a separate cluster; if these servers should be one cluster, see %s",
				first.Endpoint, first.Status.Cluster, v.Endpoint, v.Status.Cluster, splitRunbook)
		}
	}
	return nil
}

// warn prints a line that does not end the command.
func warn(stderr io.Writer, format string, args ...any) {
	fmt.Fprintf(stderr, "raftkv: warning: %s\n", oneLine(message(format, args...)))
}
