package model

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"
)

func newModel() *Model {
	m := New()
	m.MaxValueBytes = 100
	m.Begin(1, 0)
	return m
}

func TestTransactionIsAllOrNothing(t *testing.T) {
	m := newModel()
	m.Execute(Operation{Kind: Put, Key: "ann", Value: "10"})
	transfer := Operation{Kind: Txn, Operations: []Operation{
		{Kind: Add, Key: "bob", Amount: 7},
		{Kind: Add, Key: "ann", Amount: -7, Min: new(int64(0))},
	}}
	m.Begin(2, 0)
	require.Equal(t, Result{Status: "OK", Version: 2}, m.Execute(transfer))
	m.Begin(3, 0)
	require.Equal(t, Result{Status: "ConditionFailed", Failed: 2}, m.Execute(transfer))
	require.Equal(t, []Item{{"ann", "10", 1}}, m.ScanAt(1, ""))
	require.Equal(t, []Item{{"ann", "3", 2}, {"bob", "7", 2}}, m.ScanAt(3, ""))
}

func TestAddRefusesTextAndOverflow(t *testing.T) {
	m := newModel()
	m.Execute(Operation{Kind: Put, Key: "text", Value: "ten"})
	require.Equal(t, "BadRequest", m.Execute(Operation{Kind: Add, Key: "text", Amount: 1}).Status)
	require.Equal(t, "OK", m.Execute(Operation{Kind: Add, Key: "n", Amount: math.MaxInt64}).Status)
	require.Equal(t, "TooLarge", m.Execute(Operation{Kind: Add, Key: "n", Amount: 1}).Status)
}

func TestKeyExpiresAfterItsLastDeadline(t *testing.T) {
	m := newModel()
	for _, key := range []string{"appended", "renewed", "replaced"} {
		m.Execute(Operation{Kind: Put, Key: key, TTLMillis: 100})
	}
	require.Empty(t, m.Begin(2, 100))
	m.Execute(Operation{Kind: Append, Key: "appended", Value: "x"})
	m.Execute(Operation{Kind: Put, Key: "replaced"})
	renewal := m.Execute(Operation{Kind: Renew, Key: "renewed", IfVersion: new(uint64(2)), TTLMillis: 100})
	require.Equal(t, Result{Status: "OK", KeyFound: true, Version: 2}, renewal)
	require.Equal(t, []string{"appended"}, m.Begin(3, 101))
	require.Equal(t, []string{"renewed"}, m.Begin(4, 5000))
	require.Equal(t, []Item{{"replaced", "", 5}}, m.ScanAt(4, ""))
}
