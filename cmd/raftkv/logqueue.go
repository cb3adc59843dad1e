package main

import (
	"bytes"
	"fmt"
	"io"
	"sync"
	"time"
)

const (
	queuedLines  = 4096
	flushTimeout = time.Second
)

// logQueue lets a server go on while the reader of its output stands still. Write never waits: if
// the queue is full, it drops the line, and a later line says how many are missing.
type logQueue struct {
	lines chan []byte
	ended chan struct{}

	mu      sync.Mutex
	dropped int
	closed  bool
}

// queued returns a writer that never waits for another program, and a function that writes the last
// lines. A plain file gets each line at once, so that it has the last ones after a crash.
func queued(out, raw io.Writer) (_ io.Writer, flush func()) {
	if !canBlock(raw) {
		return out, func() {}
	}
	q := &logQueue{lines: make(chan []byte, queuedLines), ended: make(chan struct{})}
	go func() {
		defer close(q.ended)
		for line := range q.lines {
			_, _ = out.Write(line) // there is no place to report an error, and a new reader can come
		}
	}()
	return q, q.flush
}

func (q *logQueue) Write(line []byte) (int, error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.closed {
		return len(line), nil
	}
	next := bytes.Clone(line)
	if q.dropped > 0 {
		next = fmt.Appendf(nil, "time=%s level=WARN msg=\"lines of the log were dropped, because its reader was too slow\" lines=%d\n%s",
			time.Now().Format("2006-01-02T15:04:05.000Z07:00"), q.dropped, line)
	}
	select {
	case q.lines <- next:
		q.dropped = 0
	default:
		q.dropped++
	}
	return len(line), nil
}

func (q *logQueue) flush() {
	q.mu.Lock()
	q.closed = true
	close(q.lines)
	q.mu.Unlock()
	select {
	case <-q.ended:
	case <-time.After(flushTimeout):
	}
}
