package chaos

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os/exec"
	"sync/atomic"
	"time"

	"raftkv/internal/chaos/app"
)

// worker runs jobs in a process of package app. It repeatedly kills the process, always in the
// middle of a job, and starts a new process. Only one goroutine can use a worker.
type worker struct {
	name        string
	binary      string
	endpoints   []string
	meanLife    time.Duration
	random      *rand.Rand
	kills       *atomic.Int64
	stopKilling *atomic.Bool // set at the end of the run, so that a slow machine can finish the last jobs

	process *exec.Cmd // nil if no process is running
	jobs    io.Writer
	replies chan app.Reply // closed when the process has ended
	diesAt  time.Time
}

var errKilled = errors.New("the process was killed")

func (w *worker) start() error {
	process := exec.Command(w.binary, w.endpoints...)
	jobs, err := process.StdinPipe()
	if err != nil {
		return err
	}
	out, err := process.StdoutPipe()
	if err != nil {
		return err
	}
	if err := process.Start(); err != nil {
		return err
	}
	replies := make(chan app.Reply, 1) // a buffer of 1 is enough, because the process has one job at a time
	go func() {
		defer close(replies)
		for lines := json.NewDecoder(out); ; {
			var reply app.Reply
			if lines.Decode(&reply) != nil {
				return
			}
			replies <- reply
		}
	}()
	w.process, w.jobs, w.replies = process, jobs, replies
	w.diesAt = time.Now().Add(w.meanLife/2 + time.Duration(w.random.Int64N(int64(w.meanLife))))
	return nil
}

// kill ends the process, if one is running. A reply that has not been read yet is lost.
func (w *worker) kill() {
	if w.process == nil {
		return
	}
	_ = w.process.Process.Kill() // ignore the error, because the process can have ended by itself
	_ = w.process.Wait()         // the error is "killed"
	w.process = nil
}

// try gives a job to the process. It returns errKilled if the process was killed before it replied.
func (w *worker) try(ctx context.Context, job app.Job) (app.Reply, error) {
	if w.process == nil {
		if err := w.start(); err != nil {
			return app.Reply{}, err
		}
	}
	if err := json.NewEncoder(w.jobs).Encode(job); err != nil {
		return app.Reply{}, err
	}
	// If the time to kill the process has already passed, wait up to 3 ms, so that its request can be
	// in flight.
	life := max(time.Until(w.diesAt), time.Duration(w.random.Int64N(int64(3*time.Millisecond))))
	if w.stopKilling.Load() {
		life = finishWithin
	}
	select {
	case reply, alive := <-w.replies:
		switch {
		case !alive:
			return reply, fmt.Errorf("the process has ended by itself in %+v", job)
		case reply.Error != "":
			return reply, fmt.Errorf("%+v: %s", job, reply.Error)
		}
		return reply, nil
	case <-time.After(life):
		w.kill()
		w.kills.Add(1)
		return app.Reply{}, errKilled
	case <-ctx.Done():
		return app.Reply{}, ctx.Err()
	}
}

// do gives a job to the process. If the process is killed, do repeats the job in a new process, until
// it gets a reply.
func (w *worker) do(ctx context.Context, job app.Job) (app.Reply, error) {
	for {
		if reply, err := w.try(ctx, job); !errors.Is(err, errKilled) {
			return reply, err
		}
	}
}
