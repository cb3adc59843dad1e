package main

import (
	"bufio"
	"context"
	"fmt"
	"io/fs"
	"net/http"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"raftkv/internal/bench/peers/internal/requests"
)

// fillClients are enough to fill quickly, and no more: with 25,600 puts at once a
// system would show how it bears overload.
var fillClients = map[requests.Op]int{requests.Put: 256, requests.Batch: 16}

const (
	// settle is how long a system that was filled may tidy up before its memory is
	// read a second time.
	settle = 5 * time.Second

	// crashes is how often all nodes are killed.
	crashes = 3
)

// recovery fills a system, reads its memory, kills all of its nodes at once and
// waits for a linearizable read that has the last key.
func (h *harness) recovery(ctx context.Context) error {
	for _, name := range list(h.options.recovery) {
		c, err := h.up(ctx, name)
		if err != nil {
			return err
		}
		r, err := h.fillAndKill(ctx, c)
		c.down()
		if err != nil {
			return err
		}
		h.results.Recoveries = append(h.results.Recoveries, r)
		h.say("%s", r)
	}
	return nil
}

func (h *harness) fillAndKill(ctx context.Context, c *cluster) (recovery, error) {
	r := recovery{Contender: c.Name, Keys: h.options.million, Fill: h.options.fill}
	leader, err := c.leader(ctx)
	if err != nil {
		return r, err
	}
	op := requests.Op(h.options.fill)
	clients, ok := fillClients[op]
	if !ok {
		return r, fmt.Errorf("--fill is put or batch, not %q", op)
	}
	s, err := c.Dial(c.place, clients, leader, requestTimeout)
	if err != nil {
		return r, err
	}
	puts := requests.New(s, op, clients, h.options.million, h.options.valueBytes)
	r.FillPerSecond = puts.Fill(ctx).Throughput()
	s.Close()
	r.Errors, r.LastError = tries(puts)
	r.RSSMiB = c.fleet.RSS()
	if err := pause(ctx, settle); err != nil {
		return r, err
	}
	r.SettledRSSMiB, r.HeapMiB = c.fleet.RSS(), c.heap()
	r.DiskMiB = size(c.place.Dirs[leader]) >> 20
	for range crashes {
		c.fleet.KillAll()
		began := time.Now()
		if err := c.fleet.StartAll(); err != nil {
			return r, err
		}
		if err := h.firstRead(ctx, c); err != nil {
			return r, err
		}
		r.ReadMillis = append(r.ReadMillis, millis(time.Since(began)))
		if err := pause(ctx, before); err != nil {
			return r, err
		}
	}
	r.RestartedRSSMiB = c.fleet.RSS()
	return r, nil
}

// firstRead waits until a node answers with the last key. All nodes are asked at the
// same time, so that none that keeps a client waiting costs the others anything. An
// answer without the key does not count: that server has not recovered.
func (h *harness) firstRead(ctx context.Context, c *cluster) error {
	limit, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	found := make(chan error, nodes)
	for first := range nodes {
		s, err := c.Dial(c.place, 1, first, time.Second)
		if err != nil {
			return err
		}
		go func() {
			defer s.Close()
			for {
				err := s.Do(0, requests.Request{Op: requests.Find, Key: h.options.million - 1})
				if err == nil || limit.Err() != nil {
					found <- err
					return
				}
				pause(limit, 5*time.Millisecond)
			}
		}()
	}
	if err := <-found; err != nil {
		return fmt.Errorf("%s did not come back: %w", c.Name, err)
	}
	return nil
}

// heap asks each node for the bytes in its heap, in MiB; 0 for one that does not say.
func (c *cluster) heap() []int {
	var all []int
	for _, addr := range c.place.Clients {
		all = append(all, int(metricOf(addr, "go_memstats_heap_inuse_bytes"))>>20)
	}
	return all
}

// metricOf returns a metric of a node; 0 if it does not say.
func metricOf(addr, name string) float64 {
	answer, err := http.Get("http://" + addr + "/metrics")
	if err != nil {
		return 0
	}
	defer answer.Body.Close()
	lines := bufio.NewScanner(answer.Body)
	for lines.Scan() {
		if value, ok := strings.CutPrefix(lines.Text(), name+" "); ok {
			number, _ := strconv.ParseFloat(value, 64)
			return number
		}
	}
	return 0
}

// size returns how many bytes the files in dir have.
func size(dir string) (sum int64) {
	filepath.WalkDir(dir, func(_ string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return nil // a file that was removed meanwhile has none
		}
		if info, err := entry.Info(); err == nil {
			sum += info.Size()
		}
		return nil
	})
	return sum
}
