package store

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/api"
)

func expiring(key string, ttl uint64) Command {
	return Command{Kind: KindPutTTL, Key: key, Value: "v", TTLMillis: ttl}
}

func renewing(key string, version, ttl uint64) Command {
	return Command{Kind: KindRenew, Key: key, IfVersion: &version, TTLMillis: ttl}
}

func (l *log) tick(at LogTime) Applied {
	return l.applyRaw(Command{Kind: KindTick, Stamp: at}.Encode())
}

func TestKeyExpiresAfterItsDeadline(t *testing.T) {
	l := newLog(t)
	l.tick(1000)
	l.apply(expiring("x", 100).at(400)) // a timestamp from an earlier leader does not shorten the TTL
	l.a = restored(t, l.a)
	require.Zero(t, l.tick(1100).ExpiredKeys)
	left, ok := l.a.UntilExpiry()
	require.True(t, ok)
	require.EqualValues(t, 1, left)

	// Any command makes the key expire, and that command no longer sees the key.
	got := l.applyRaw(Command{Kind: KindGet, Key: "x", Stamp: 1101}.Encode())
	require.Equal(t, 1, got.ExpiredKeys)
	require.False(t, got.Result.KeyFound)
	require.Equal(t, []string{"x"}, l.a.Changed())
	_, ok = l.a.UntilExpiry()
	require.False(t, ok)
	require.EqualValues(t, 3, l.apply(expiring("x", 100)).Version, "the expiry was a write")
}

func TestWhatBecomesOfADeadline(t *testing.T) {
	const never = 0
	for name, c := range map[string]struct {
		commands []Command
		deadline LogTime
	}{
		"put":             {[]Command{{Kind: KindPut, Key: "x"}}, never},
		"put with a TTL":  {[]Command{expiring("x", 10)}, 60},
		"append":          {[]Command{{Kind: KindAppend, Key: "x", Value: "1"}}, 100},
		"compare-and-set": {[]Command{{Kind: KindCAS, Key: "x", CompareValue: "1", Value: "2"}}, 100},
		"add":             {[]Command{adding("x", 1)}, 100},
		"renew":           {[]Command{renewing("x", 1, 100)}, 150},
		"refused renew":   {[]Command{renewing("x", 2, 100)}, 100},
		"refused put":     {[]Command{{Kind: KindPut, Key: "x", IfVersion: new(uint64(0))}}, 100},
		"delete, append":  {[]Command{{Kind: KindDelete, Key: "x"}, {Kind: KindAppend, Key: "x"}}, never},
	} {
		l := newLog(t)
		l.apply(Command{Kind: KindPutTTL, Key: "x", Value: "1", TTLMillis: 100})
		clone := l.a.Clone()
		before := clone.Hash()
		for _, command := range c.commands {
			l.apply(command.at(50))
		}
		if c.deadline == never {
			l.tick(1000)
			require.True(t, l.a.Get("x").KeyFound, name)
		} else {
			require.Zero(t, l.tick(c.deadline).ExpiredKeys, name)
			require.Equal(t, 1, l.tick(c.deadline+1).ExpiredKeys, name)
		}
		require.Zero(t, l.a.Deadlines(), name)
		require.Equal(t, before, clone.Hash(), name)
	}
}

// A key can be longer than a block of the maps that hold its deadline.
func TestKeysOfACloneExpireIndependently(t *testing.T) {
	l := newLog(t)
	l.apply(expiring("old", 100))
	copied := l.a.Clone()
	require.Equal(t, 1, l.tick(500).ExpiredKeys)
	l.apply(expiring("new", 100))

	applyNext(t, copied, Command{Kind: KindGet, Key: "old", Stamp: 1000}.Encode())
	require.Equal(t, []string{"old"}, copied.Changed())
	require.Zero(t, copied.Keys())
	require.Equal(t, 1, l.tick(1000).ExpiredKeys)
	require.Equal(t, []string{"new"}, l.a.Changed())
}

func TestLongKeysExpire(t *testing.T) {
	l := newLog(t)
	for i, length := range []int{3000, 1, 2040, 5000, 0} {
		l.apply(expiring(strings.Repeat("k", length), uint64(100+i)))
	}
	l.a = restored(t, l.a)
	for i, length := range []int{3000, 1, 2040, 5000, 0} {
		l.tick(LogTime(101 + i))
		require.Equal(t, []string{strings.Repeat("k", length)}, l.a.Changed())
	}
	require.Zero(t, l.a.Keys()+l.a.Deadlines())
}

func TestRenewKeepsTheVersionAndWakesNoWatch(t *testing.T) {
	l := newLog(t)
	l.apply(expiring("x", 100))
	require.EqualValues(t, 1, l.apply(renewing("x", 1, 100)).Version)
	require.Empty(t, l.a.Changed())
}

func TestLateCopiesDoNotBringAKeyBack(t *testing.T) {
	l := newLog(t)
	put, renew := identified(expiring("x", 100), 1), identified(renewing("x", 1, 100), 2)
	l.apply(put)
	l.apply(renew.at(50))
	require.True(t, l.apply(renew.at(100)).Duplicate)
	require.Equal(t, 1, l.tick(151).ExpiredKeys, "a copy does not renew again")
	require.True(t, l.apply(put).Duplicate)
	require.True(t, l.apply(renew).Duplicate)
	require.Equal(t, api.StatusConditionFailed, l.apply(identified(renewing("x", 1, 100), 3)).Status)
	require.Zero(t, l.a.Keys())
	require.Zero(t, l.a.Deadlines())
}

func TestExpiryOfKeysIsBoundedPerEntry(t *testing.T) {
	l := newLog(t)
	var operations []Command
	for i := range 300 {
		operations = append(operations, expiring(fmt.Sprintf("%03d", i), 100-uint64(i/299)))
	}
	l.apply(Command{Kind: KindBatch, Operations: operations})
	require.Equal(t, 256, l.tick(500).ExpiredKeys)
	require.Equal(t, []string{"299", "000", "001"}, l.a.Changed()[:3], "by deadline, then by key")
	left, ok := l.a.UntilExpiry()
	require.True(t, ok)
	require.Zero(t, left)
	l.a = restored(t, l.a)
	require.Equal(t, 44, l.tick(500).ExpiredKeys)
}

// The estimated size depends only on the state, not on the commands that have led to it.
func TestBytes(t *testing.T) {
	l := newLog(t)
	for _, c := range []struct {
		command Command
		more    int64
	}{
		{Command{Kind: KindPut, Key: "key", Value: "12345"}, 8 + 3 + 5},
		{Command{Kind: KindPut, Key: "key", Value: "12"}, -3},
		{adding("key", 100), 1},
		{renewing("key", 3, 100), 24 + 2*3},
		{Command{Kind: KindTick, Stamp: 101}, -(24 + 2*3) - (8 + 3 + 3)},
		{identified(Command{Kind: KindDelete, Key: "key"}, 1), 256 + 128},
	} {
		before := l.a.Bytes()
		l.apply(c.command)
		require.Equal(t, c.more, int64(l.a.Bytes()-before), "%+v", c.command)
		require.Equal(t, l.a.Bytes(), restored(t, l.a).Bytes())
		require.Equal(t, l.a.Bytes(), l.b.Bytes())
	}
}
