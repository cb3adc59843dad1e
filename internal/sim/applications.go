package sim

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"raftkv/api"
	"raftkv/internal/sim/model"
	"raftkv/kvclient/retry"
	"raftkv/kvservice/store"
)

// application is a kind of client workload that uses transactions, TTLs or watches
// (Profile.Coordination). A client repeats rounds of its workload until the simulator stops
// injecting faults.
type application int

const (
	transfers application = iota // moves money between accounts
	locks                        // holds a lock, and is sometimes paused for too long
	leases                       // puts keys with a TTL, and lets them expire
	anyWrites                    // every kind of write to a few keys, several at a time
	anyTxns                      // the same writes in transactions
	watches                      // watches the keys of the other applications
	applicationKinds
)

var applicationNames = [applicationKinds]string{"transfers", "locks", "leases", "writes", "transactions", "watches"}

const (
	accountPrefix = "account/"
	leasePrefix   = "lease/"
	tempPrefix    = "temp/"
	lockKey       = "lock"
	fencedKey     = "fenced" // each holder of the lock appends its fencing token to this key

	accounts  = 4
	overdraft = -100 // the lowest balance; an absent account holds 0
	tempKeys  = 4
	leaseKeys = 8

	longestTTL = 8 * time.Second
)

// program is a client that runs an application.
type program struct {
	*client
	s       *simulation
	watched *watchCall // the current watch, if the application is watches
}

// startApplications starts a client for each application that was drawn for this run. If the store
// begins in the old format, a further client acts as the operator and upgrades it.
func (s *simulation) startApplications() {
	number := s.plan.clients + 2 + len(s.plan.oddClients)
	operator := &program{client: s.newClient(number, anonymous), s: s}
	if s.plan.olderFounder {
		s.after(s.plan.upgradeAt, operator.upgrade)
	}
	for _, a := range s.plan.applications {
		number++
		kind, width := pick(s.ids, issuedSession, issuedSession, chosenID, idempotencyKeys, sessionFile), 1
		if a == anyWrites {
			kind, width = issuedSession, 3 // three concurrent callers, so that the client batches their writes
		}
		p := &program{client: s.newClient(number, kind), s: s}
		rounds := [applicationKinds]func(done func()){p.transfer, p.lock, p.lease, p.anyWrite, p.anyTxn, p.watch}
		for range width {
			s.openCallers++
			p.repeat(a, rounds[a])
		}
	}
	s.pollForLateExpiry(0)
}

// repeat begins the next round after a random pause. The pause is much shorter for watches.
func (p *program) repeat(a application, round func(done func())) {
	s := p.s
	pause := p.random.around(s.plan.applicationPause)
	if a == watches {
		pause /= 8
	} else if burst := s.plan.burstEvery; burst > 0 {
		pause += burst - s.now()%burst
	}
	s.after(min(pause, max(0, s.healAt-s.now())), func() {
		next := func() { p.repeat(a, round) }
		switch {
		case s.healed:
			s.openCallers--
		case s.decide(makeCall, p.index, 0, true):
			s.explain("a round of %s", applicationNames[a])
			round(next)
		default:
			next()
		}
	})
}

// upgrade writes the first entry in the new format, as a leader does once all members can read that
// format. It retries until it succeeds or all faults end.
func (p *program) upgrade() {
	if p.s.healed {
		return
	}
	p.s.upgradeAsked = true
	p.write(store.Command{Kind: store.KindTick}, func(r store.Result) {
		if r.Status != api.StatusOK {
			p.s.after(p.s.plan.electionTimeout, p.upgrade)
		}
	})
}

func (p *program) transfer(done func()) {
	pair, amount := p.random.shuffled(accounts), int64(p.random.between(1, -overdraft))
	credit := store.Command{Kind: store.KindAdd, Key: fmt.Sprint(accountPrefix, pair[0]), Amount: amount}
	debit := store.Command{Kind: store.KindAdd, Key: fmt.Sprint(accountPrefix, pair[1]), Amount: -amount, Min: new(int64(overdraft))}
	p.write(txn(credit, debit), func(store.Result) { done() })
}

func txn(operations ...store.Command) store.Command {
	return store.Command{Kind: store.KindTxn, Operations: operations}
}

// checkAccounts checks that no transfer has created or lost money, or overdrawn an account.
func (s *simulation) checkAccounts(items []model.Item) {
	sum := 0
	for _, item := range items {
		balance, err := strconv.Atoi(item.Value)
		if err != nil || balance < overdraft {
			s.fail("accounts", "%s holds %q", item.Key, item.Value)
		}
		sum += balance
	}
	if sum != 0 {
		s.fail("accounts", "the sum of all accounts is %d, not 0: %v", sum, items)
	}
}

// lock tries to take the lock. If that fails, the client watches the lock's key, and the round ends
// when the key changes or the watch times out.
func (p *program) lock(done func()) {
	s := p.s
	ttl, before := p.random.between(300, 3000), s.highestToken
	lease := retry.NewLease(time.Duration(ttl)*time.Millisecond, s.now())
	take := store.Command{Kind: store.KindPutTTL, Key: lockKey, Value: p.token(), IfVersion: new(uint64(0)), TTLMillis: uint64(ttl)}
	p.write(take, func(r store.Result) {
		if r.Status != api.StatusOK {
			p.wait(&watchCall{request: api.WatchRequest{Key: lockKey}}, func(held *watchCall) {
				p.wait(held, func(*watchCall) { done() })
			})
			return
		}
		if r.Version <= before {
			s.fail("lock", "client %d gets the token %d after another client got %d", p.index, r.Version, before)
		}
		s.highestToken = max(s.highestToken, r.Version)
		p.hold(r.Version, take.TTLMillis, lease, done)
	})
}

// hold renews the lock and writes under it, until the client loses the lock or unlocks. It checks
// that the lock's key still has the client's token for as long as the client believes that it holds
// the lock, which is until lease.EndsAt.
func (p *program) hold(token, ttlMillis uint64, lease retry.Lease, done func()) {
	s, ttl := p.s, time.Duration(ttlMillis)*time.Millisecond
	pause := p.random.span(0, ttl/2)
	if p.random.oneIn(6) {
		pause += 2 * ttl // simulates a process that is paused for longer than the TTL without noticing
	}
	s.after(min(pause, max(0, s.healAt-s.now())), func() {
		if now := s.data.At(math.MaxUint64, lockKey); now.Version != token && s.now() < lease.EndsAt() && s.plan.clockSpeed == nil {
			s.fail("lock", "client %d relies on its token %d until %v, but the lock holds %+v", p.index, token, lease.EndsAt(), now)
		}
		next := retry.NewLease(ttl, s.now())
		renew := store.Command{Kind: store.KindRenew, Key: lockKey, IfVersion: &token, TTLMillis: ttlMillis}
		check := store.Command{Kind: store.KindCheck, Key: lockKey, IfVersion: &token}
		fenced := store.Command{Kind: store.KindAppend, Key: fencedKey, Value: fmt.Sprint(token, ";")}
		command := pick(p.random, renew, renew, txn(check, fenced), txn(fenced, check), txn(renew, fenced))
		if p.random.oneIn(6) || s.healed {
			command = store.Command{Kind: store.KindDelete, Key: lockKey, IfVersion: &token}
		}
		p.write(command, func(r store.Result) {
			lost := r.Status == api.StatusConditionFailed
			if lost && command.Kind == store.KindTxn {
				s.count(WriteFenced)
			}
			if lost || command.Kind == store.KindDelete {
				done()
				return
			}
			if command.Kind == store.KindRenew && r.Status == api.StatusOK {
				lease = next
			}
			p.hold(token, ttlMillis, lease, done)
		})
	})
}

// checkApplications checks the final state: the sum of all accounts must be 0, and the fencing
// tokens in fencedKey must never decrease. A lower token after a higher token would mean that a
// former holder of the lock has written.
func (s *simulation) checkApplications() {
	var accounts []model.Item
	items, _ := s.finalMembers()[0].store().View().Scan(accountPrefix, "", api.MaxScanLimit, api.MaxScanBytes)
	for _, item := range items {
		accounts = append(accounts, model.Item{Key: item.Key, Value: item.Value})
	}
	s.checkAccounts(accounts)
	tokens, highest := s.finalValue(fencedKey), 0
	for text := range strings.FieldsFuncSeq(tokens, func(r rune) bool { return r == ';' }) {
		token, err := strconv.Atoi(text)
		if err != nil || token < highest {
			s.fail("lock", "the token %s has written after the token %d: %s", text, highest, tokens)
		}
		highest = token
	}
}

func (p *program) lease(done func()) {
	put := store.Command{
		Kind: store.KindPutTTL, Key: fmt.Sprint(leasePrefix, p.random.below(leaseKeys)), Value: p.token(),
		TTLMillis: uint64(p.random.span(time.Second, longestTTL).Milliseconds()),
	}
	p.write(put, func(store.Result) { done() })
}

func (p *program) anyWrite(done func()) {
	p.write(p.drawWrite(p.random.below(tempKeys), store.KindCAS), func(store.Result) { done() })
}

func (p *program) anyTxn(done func()) {
	var operations []store.Command
	for _, key := range p.random.shuffled(tempKeys)[:p.random.between(1, tempKeys)] {
		operations = append(operations, p.drawWrite(key, store.KindCheck))
	}
	p.write(txn(operations...), func(store.Result) { done() })
}

// drawWrite returns a random write. The last argument adds a kind of write to choose from: the
// caller passes CAS, which is allowed only outside a transaction, or Check, which is allowed only
// inside a transaction. The conditions use the keys' current values and versions, so that most of
// the conditions hold.
func (p *program) drawWrite(key int, also store.Kind) store.Command {
	c := store.Command{
		Kind: pick(p.random, store.KindPut, store.KindPutTTL, store.KindPutTTL, store.KindAppend, store.KindDelete,
			store.KindAdd, store.KindAdd, store.KindRenew, also),
		Key: fmt.Sprint(tempPrefix, key),
	}
	held := p.s.data.At(math.MaxUint64, c.Key)
	if c.Kind == store.KindCheck || c.Kind != store.KindCAS && p.random.oneIn(4) {
		c.IfVersion = &held.Version
	}
	if c.Kind == store.KindRenew {
		c.IfVersion = new(max(1, held.Version))
	}
	if c.Kind == store.KindPutTTL || c.Kind == store.KindRenew {
		c.TTLMillis = uint64(p.random.between(api.MinTTLMillis, 3000))
	}
	switch c.Kind {
	case store.KindAdd:
		c.Amount = pick[int64](p.random, -7, -1, 0, 1, 5, 5, math.MaxInt64, math.MinInt64)
		c.Min = pick(p.random, nil, nil, new(int64(0)))
	case store.KindCAS:
		c.Value, c.CompareValue = "3", held.Value
	case store.KindPut, store.KindPutTTL, store.KindAppend:
		c.Value = pick(p.random, "0", "1", "42", "42", "", "text")
	default:
	}
	return c
}

// watch waits for the next change of the watched keys. Occasionally it switches to other keys.
func (p *program) watch(done func()) {
	if p.watched == nil || p.random.oneIn(20) {
		p.watched = &watchCall{request: pick(p.random,
			api.WatchRequest{Prefix: new(accountPrefix)}, api.WatchRequest{Prefix: new(accountPrefix)},
			api.WatchRequest{Prefix: new(tempPrefix)}, api.WatchRequest{Prefix: new(leasePrefix), Limit: 1},
			api.WatchRequest{Key: tempPrefix + "0"}, api.WatchRequest{Key: lockKey}, api.WatchRequest{Prefix: new("")},
		)}
	}
	p.wait(p.watched, func(next *watchCall) {
		if prefix := next.request.Prefix; prefix != nil && *prefix == accountPrefix {
			p.s.checkAccounts(next.items)
		}
		p.watched = next
		done()
	})
}
