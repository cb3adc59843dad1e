// Package app implements the applications of docs/recipes.md as a client process that can be killed
// at any time. The process reads a [Job] from each line of its input, and writes a [Reply] for it.
// It keeps no state across a restart: package chaos gives an interrupted job to the next process.
// The exception is an Increment, which is not repeated, because the next process does not hold the
// lock.
package app

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"strconv"

	"raftkv/api"
	"raftkv/kvclient"
)

// Task says what a job does.
type Task string

// The tasks.
const (
	Transfer  Task = "transfer"  // move Amount from the account From to the account To
	Audit     Task = "audit"     // wait for the next state of the accounts
	Count     Task = "count"     // add 1 to the counter; Reply.Number is the new value
	Lock      Task = "lock"      // take the lock and read the key Guarded; Reply.Number is the fencing token
	Increment Task = "increment" // write the number that Lock has read, plus 1, to the key Guarded, and unlock
	Configure Task = "configure" // set all keys of the configuration to Amount
	Follow    Task = "follow"    // wait for the next state of the configuration
	Produce   Task = "produce"   // put ID into the queue
	Consume   Task = "consume"   // remove the head of the queue, and add 1 to that job's key under Results
)

// The keys, and the prefixes of keys.
const (
	Accounts   = "app/account/"
	Counter    = "app/counter"
	Guarded    = "app/locked/number"     // a number that only the holder of the lock reads and increments
	Increments = "app/locked/increments" // counts the writes to Guarded
	Settings   = "app/config/"
	Queue      = "app/queue/"
	Results    = "app/result/"

	lockKey   = "app/lock"
	ticketKey = "app/ticket"
)

// SettingKeys is how many keys the configuration has.
const SettingKeys = 3

// Job is one step of an application.
type Job struct {
	Task     Task
	ID       string // the Idempotency-Key
	From, To string
	Amount   int64
}

// Reply says how a job has ended.
type Reply struct {
	Refused   bool   // a condition has failed, and nothing was written
	Duplicate bool   // an earlier attempt, perhaps by a killed process, has already done the job
	Error     string // any error other than a failed condition
	Number    int64
	Items     []api.Item
}

// process is what one process has in memory.
type process struct {
	kv      *kvclient.KVClient
	lock    *kvclient.Lock
	guarded int64 // the value of the key Guarded when this process took the lock
	watch   func() ([]api.Item, error, bool)
}

// Serve reads jobs from the reader and writes a reply for each, until the input ends.
func Serve(endpoints []string, in io.Reader, out io.Writer) error {
	p := process{kv: kvclient.New(endpoints)}
	defer p.kv.Close()
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	// A job can wait for ever. If package chaos has ended meanwhile, this process must end, too.
	jobs := make(chan Job)
	go func() {
		defer cancel()
		defer close(jobs)
		for lines := json.NewDecoder(in); ; {
			var job Job
			if lines.Decode(&job) != nil {
				return
			}
			jobs <- job
		}
	}()
	for job := range jobs {
		reply, err := p.do(ctx, job)
		if reply.Refused = errors.Is(err, kvclient.ErrConditionFailed); err != nil && !reply.Refused {
			reply.Error = err.Error()
		}
		if err := json.NewEncoder(out).Encode(reply); err != nil {
			return err
		}
	}
	return nil
}

func (p *process) do(ctx context.Context, job Job) (Reply, error) {
	switch job.Task {
	case Transfer:
		// The debit comes last in order to test atomicity: if the debit is refused, the credit before
		// it must not be applied either.
		result, err := p.kv.Txn(ctx, []kvclient.Write{
			{Op: kvclient.OpAdd, Key: job.To, Amount: job.Amount},
			{Op: kvclient.OpAdd, Key: job.From, Amount: -job.Amount, Min: new(int64(0))},
		}, kvclient.WithIdempotencyKey(job.ID))
		return Reply{Duplicate: result.Duplicate}, err
	case Audit:
		return p.next(ctx, Accounts)
	case Count:
		sum, err := p.kv.Add(ctx, Counter, 1, kvclient.WithIdempotencyKey(job.ID))
		return Reply{Number: sum}, err
	case Lock:
		return p.takeLock(ctx, job)
	case Increment:
		return p.increment(ctx)
	case Configure:
		return p.configure(ctx, job)
	case Follow:
		return p.next(ctx, Settings)
	case Produce:
		return p.produce(ctx, job)
	case Consume:
		return p.consume(ctx)
	}
	return Reply{}, fmt.Errorf("unknown task %q", job.Task)
}

// next waits for the next state of the keys with this prefix. A process has only one watch, so every
// call must pass the same prefix.
func (p *process) next(ctx context.Context, prefix string) (Reply, error) {
	if p.watch == nil {
		p.watch, _ = iter.Pull2(p.kv.Watch(ctx, kvclient.Watch{Prefix: prefix}))
	}
	items, err, goesOn := p.watch()
	if !goesOn {
		err = errors.New("the watch has ended")
	}
	return Reply{Items: items}, err
}

func (p *process) takeLock(ctx context.Context, job Job) (Reply, error) {
	var err error
	if p.lock, err = p.kv.Lock(ctx, lockKey, job.ID, kvclient.MinLockTTL); err != nil {
		return Reply{}, err
	}
	got, err := p.kv.Get(ctx, Guarded)
	if err == nil {
		p.guarded, err = strconv.ParseInt(got.Value, 10, 64)
	}
	return Reply{Number: int64(p.lock.Token())}, err
}

// increment deliberately does not check whether the lock is still held. It behaves like a program
// that was paused right after such a check. So only the Check operation in the transaction protects
// the number.
func (p *process) increment(ctx context.Context) (Reply, error) {
	_, err := p.kv.Txn(ctx, []kvclient.Write{
		p.lock.Check(),
		{Op: kvclient.OpPut, Key: Guarded, Value: fmt.Sprint(p.guarded + 1)},
		{Op: kvclient.OpAdd, Key: Increments, Amount: 1},
	})
	if unlockErr := p.lock.Unlock(ctx); err == nil && !errors.Is(unlockErr, kvclient.ErrLockLost) {
		err = unlockErr
	}
	return Reply{}, err
}

func (p *process) configure(ctx context.Context, job Job) (Reply, error) {
	var puts []kvclient.Write
	for i := range SettingKeys {
		puts = append(puts, kvclient.Write{Op: kvclient.OpPut, Key: fmt.Sprint(Settings, i), Value: fmt.Sprint(job.Amount)})
	}
	result, err := p.kv.Txn(ctx, puts, kvclient.WithIdempotencyKey(job.ID))
	return Reply{Duplicate: result.Duplicate}, err
}

func (p *process) produce(ctx context.Context, job Job) (Reply, error) {
	ticket, err := p.kv.Add(ctx, ticketKey, 1, kvclient.WithIdempotencyKey(job.ID+"-ticket"))
	if err != nil {
		return Reply{}, err
	}
	result, err := p.kv.Put(ctx, fmt.Sprintf("%s%012d", Queue, ticket), job.ID, kvclient.WithIdempotencyKey(job.ID))
	return Reply{Duplicate: result.Duplicate}, err
}

func (p *process) consume(ctx context.Context) (Reply, error) {
	for head, err := range p.kv.Watch(ctx, kvclient.Watch{Prefix: Queue, Limit: 1}) {
		if err != nil {
			return Reply{}, err
		}
		if len(head) == 0 {
			continue
		}
		_, err := p.kv.Txn(ctx, []kvclient.Write{
			{Op: kvclient.OpAdd, Key: Results + head[0].Value, Amount: 1},
			{Op: kvclient.OpDelete, Key: head[0].Key, IfVersion: &head[0].Version},
		})
		return Reply{}, err
	}
	return Reply{}, errors.New("the watch has ended")
}
