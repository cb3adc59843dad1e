package store

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/api"
)

func transaction(operations ...Command) Command {
	return Command{Kind: KindTxn, Operations: operations}
}

func adding(key string, amount int64) Command {
	return Command{Kind: KindAdd, Key: key, Amount: amount}
}

func checking(key string, version uint64) Command {
	return Command{Kind: KindCheck, Key: key, IfVersion: &version}
}

func identified(c Command, number uint64) Command {
	c.ClientID, c.RequestID = "laptop", number
	return c
}

func withdrawing(key string, amount int64) Command {
	return Command{Kind: KindAdd, Key: key, Amount: -amount, Min: new(int64(0))}
}

func TestAdd(t *testing.T) {
	for _, c := range []struct {
		old     string // the value before the command, or "absent" if the key does not exist
		command Command
		status  api.Status
		want    string
	}{
		{"absent", adding("n", -3), api.StatusOK, "-3"},
		{"7", adding("n", 0), api.StatusOK, "7"},
		{"007", adding("n", 3), api.StatusOK, "10"},
		{"7", withdrawing("n", 7), api.StatusOK, "0"},
		{"7", withdrawing("n", 8), api.StatusConditionFailed, "7"},
		{"1", adding("n", math.MaxInt64), api.StatusTooLarge, "1"},
		{"-1", adding("n", math.MinInt64), api.StatusTooLarge, "-1"},
		{"0", adding("n", math.MinInt64), api.StatusOK, "-9223372036854775808"},
		{"", adding("n", 1), api.StatusBadRequest, ""},
		{"1.5", adding("n", 1), api.StatusBadRequest, "1.5"},
		{"9223372036854775808", adding("n", -1), api.StatusBadRequest, "9223372036854775808"},
	} {
		l := newLog(t)
		if c.old != "absent" {
			l.set("n", c.old)
		}
		require.Equal(t, c.status, l.apply(c.command).Status, c.old)
		require.Equal(t, c.want, l.get("n"), c.old)
	}
}

func TestTxnWritesAllKeysWithOneVersion(t *testing.T) {
	l := newLog(t)
	l.set("gone", "x")
	l.set("text", "a")
	l.apply(expiring("lock", 100))
	got := l.apply(transaction(
		Command{Kind: KindDelete, Key: "gone"}, Command{Kind: KindAppend, Key: "text", Value: "b"},
		adding("n", 5), renewing("lock", 3, 500), checking("absent", 0)))
	require.Equal(t, Result{Status: api.StatusOK, Outcome: api.OutcomeApplied, Version: 4}, got)
	require.Equal(t, []string{"gone", "text", "n"}, l.a.Changed())
	items, _ := l.a.View().Scan("", "", 10, 100)
	require.Equal(t, []Item{{"lock", "v", 3}, {"n", "5", 4}, {"text", "ab", 4}}, items)

	require.Zero(t, l.apply(transaction(checking("n", 4), Command{Kind: KindDelete, Key: "gone"})).Version, "no key has changed")
	require.EqualValues(t, 5, l.apply(adding("n", 1)).Version)
}

func TestRefusedTxnChangesNothing(t *testing.T) {
	for status, last := range map[api.Status]Command{
		api.StatusConditionFailed: withdrawing("ann", 11),
		api.StatusBadRequest:      adding("text", 1),
		api.StatusTooLarge:        {Kind: KindAppend, Key: "text", Value: strings.Repeat("v", 1<<20)},
	} {
		l := newLog(t)
		l.set("ann", "10")
		l.set("text", "a")
		l.set("gone", "x")
		l.apply(expiring("lock", 100))
		before := l.a.Hash()
		c := transaction(adding("bob", 11), expiring("new", 5), renewing("lock", 4, 900), Command{Kind: KindDelete, Key: "gone"}, last)
		got := l.apply(c)
		require.Equal(t, before, l.a.Hash())
		require.Empty(t, l.a.Changed())
		require.Equal(t, &api.TxnResponse{RespStatus: status, Outcome: api.OutcomeNotApplied, Failed: new(4), Error: got.Error}, c.Response(got))
	}
}

// Each retry gets the outcome of the first attempt: after a snapshot, after the condition has changed,
// and when the session table cannot cache any more values.
func TestTxnIsExecutedOnce(t *testing.T) {
	settings := DefaultSettings()
	settings.SessionBytes, settings.ResultBytes = 1, 1
	l := newLogWith(t, settings)
	l.set("ann", "15")
	transfer := transaction(adding("bob", 10), withdrawing("ann", 10))
	first, second := l.apply(identified(transfer, 1)), l.apply(identified(transfer, 2))
	require.Equal(t, api.StatusOK, first.Status)
	require.EqualValues(t, 2, second.Failed)

	l.apply(identified(adding("ann", 100), 3))
	l.a = restored(t, l.a)
	require.Equal(t, repeated(first), l.apply(identified(transfer, 1)))
	require.Equal(t, repeated(second), l.apply(identified(transfer, 2)))
	require.Equal(t, api.StatusRequestMismatch, l.apply(identified(transaction(adding("bob", 10), withdrawing("ann", 9)), 1)).Status)
	require.Equal(t, []string{"105", "10"}, []string{l.get("ann"), l.get("bob")})
}

func TestTxnWhenDuplicatesAreReported(t *testing.T) {
	l := newLogWith(t, reporting(DefaultSettings()))
	for i, c := range []Command{transaction(adding("n", 1)), transaction(checking("n", 0))} {
		first := l.apply(identified(c, uint64(i+1)))
		l.a = restored(t, l.a)
		again := l.apply(identified(c, uint64(i+1)))
		require.Equal(t, api.StatusDuplicateRequest, again.Status)
		require.Equal(t, first.Outcome, again.Outcome)
	}
	require.Equal(t, "1", l.get("n"))
}

func TestPresentVersionOfAFailedCondition(t *testing.T) {
	l := newLog(t)
	l.set("x", "1")
	l.set("x", "2")
	put := identified(Command{Kind: KindPut, Key: "x", IfVersion: new(uint64(1))}, 1)
	for _, c := range []Command{put, put, transaction(checking("x", 1))} {
		require.EqualValues(t, 2, c.Response(l.apply(c)).Head().PresentVersion)
	}
	below := withdrawing("x", 5)
	require.Zero(t, below.Response(l.apply(below)).Head().PresentVersion)
}

func TestImpossibleCommandsOfFormat4(t *testing.T) {
	var many []Command
	for i := range MaxTxnOperations + 1 {
		many = append(many, adding(fmt.Sprint(i), 1))
	}
	require.NoError(t, new(transaction(many[1:]...)).checkEntry())
	for name, c := range map[string]Command{
		"no operation":         transaction(),
		"too many":             transaction(many...),
		"a key twice":          transaction(adding("a", 1), adding("b", 1), checking("a", 0)),
		"a get":                transaction(Command{Kind: KindGet}),
		"a compare-and-set":    transaction(Command{Kind: KindCAS}),
		"an identity inside":   transaction(identified(adding("a", 1), 1)),
		"a check alone":        checking("a", 1),
		"a check in a batch":   {Kind: KindBatch, Operations: []Command{checking("a", 1)}},
		"a check of nothing":   transaction(Command{Kind: KindCheck}),
		"a txn in a batch":     {Kind: KindBatch, Operations: []Command{transaction(adding("a", 1))}},
		"renews an absent key": renewing("a", 0, 100),
		"no lifetime":          expiring("a", 0),
		"an endless lifetime":  expiring("a", math.MaxUint64),
		"a TTL of an append":   {Kind: KindAppend, TTLMillis: 100},
		"an amount of a put":   {Kind: KindPut, Amount: 1},
		"raises the window":    {Kind: KindRaiseLimits, Settings: Settings{Window: 1}},
	} {
		require.Panics(t, func() { c.Encode() }, name)
	}
}
