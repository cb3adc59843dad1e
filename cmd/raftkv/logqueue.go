package main

import (
	"bytes"
	"io"
	"log/slog"
	"sync"
	"time"

	"raftkv/internal/kv/daemon"
)

const (
	queuedLines  = 4096
	flushTimeout = time.Second
)

// logQueue keeps a server running while the program that reads its output is stalled. Write never blocks:
// if the queue is full, it drops the line, and a later line says how many lines were dropped.
type logQueue struct {
	lines  chan []byte
	ended  chan struct{}
	format daemon.LogFormat

	mu      sync.Mutex
	dropped int
	closed  bool
}

// queued wraps out in a writer that never blocks on another program, and returns it with a function that
// writes the lines that are still queued. raw is the stream underneath out. If raw is a regular file, it
// gets no queue, so that the file contains the last lines after a crash.
func queued(out, raw io.Writer, format daemon.LogFormat) (_ io.Writer, flush func()) {
	if !canBlock(raw) {
		return out, func() {}
	}
	q := &logQueue{lines: make(chan []byte, queuedLines), ended: make(chan struct{}), format: format}
	go func() {
		defer close(q.ended)
		for line := range q.lines {
			_, _ = out.Write(line) // an error cannot be reported anywhere, and the pipe may get a new reader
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
	var next bytes.Buffer
	if q.dropped > 0 {
		q.format.Logger(&next, slog.LevelWarn).Warn("lines of the log were dropped, because its reader was too slow", "lines", q.dropped)
	}
	next.Write(line)
	select {
	case q.lines <- next.Bytes():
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
