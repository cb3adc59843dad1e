package rafttest

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/rafttest/internal/register"
	"raftkv/rafttest/lincheck"
)

// randomCalls returns a few overlapping calls on one key, with arbitrary responses.
func randomCalls(rng *rand.Rand) (calls []*Call) {
	const n = 3
	pick := func(choices ...string) string { return choices[rng.IntN(len(choices))] }
	for moments := range slices.Chunk(rng.Perm(3*n), 3) {
		slices.Sort(moments)
		call := &Call{
			client:  &Client{id: len(calls) + 1},
			request: Request{Op: pick("get", "put", "append", "cas"), Key: "x", Value: pick("", "a"), Compare: pick("", "a")},
			began:   int64(moments[0] + 1),
		}
		if rng.IntN(8) > 0 {
			call.applied = int64(moments[1]+1) * instantsPerMoment
		}
		if rng.IntN(8) > 0 {
			answers := []Answer{{Result: Duplicate}, {Result: OK}, {OK, "", true}, {OK, "a", true}}
			call.answer, call.ended = answers[rng.IntN(len(answers))], int64(moments[2]+1)
		}
		calls = append(calls, call)
	}
	return calls
}

func TestReplayAgreesWithTheSearch(t *testing.T) {
	const limit = 1000
	rng := rand.New(rand.NewPCG(1, 0))
	verdicts := map[[2]bool]bool{}
	for range 1000 {
		calls := randomCalls(rng)
		history := historyOf(calls)
		fits, correct := replay(calls) == nil, lincheck.Check(history, limit) == nil
		require.Equal(t, correct, linearizable(calls) == nil, "%v", history)
		if !slices.ContainsFunc(calls, (*Call).bypassedLog) {
			require.Equal(t, lincheck.Check(inLogOrder(history, calls), limit) == nil, fits, "%v", history)
		}
		verdicts[[2]bool{fits, correct}] = true
	}
	require.Len(t, verdicts, 3, "some histories must fit the log's order, some only another, and some none")
}

func TestReplayNamesTheFirstMisfitInTheLog(t *testing.T) {
	put := func(client int, value string, applied int64, answer Answer) *Call {
		return &Call{
			client: &Client{id: client}, request: Request{Op: "put", Key: "x", Value: value, RequestID: 1}, answer: answer,
			began: int64(client), applied: applied * instantsPerMoment, ended: int64(10 + client),
		}
	}
	wrong := Answer{OK, "wrong", true}
	first := replay([]*Call{put(1, "a", 7, wrong), put(2, "b", 6, wrong), put(3, "c", 5, Answer{Result: OK})})
	require.Equal(t, `request 1 of client B, put(x, "b")
	got:  the value "wrong"
	want: the value "c"`, first.String())

	padding := strings.Repeat(".", 1000)
	first.call.answer.Value, first.want = padding+"cc"+padding, register.Of(padding+"c"+padding)
	require.Regexp(t, `got:  a value of 2002 bytes, with "\.{29}cc\.{29}" at offset 971\s+want: .*"\.{29}c\.{30}"`, first.String())
}
