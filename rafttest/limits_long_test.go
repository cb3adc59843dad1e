//go:build long

package rafttest_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/rafttest"
	"raftkv/rafttest/part4"
)

// countingTest counts its cluster's events.
type countingTest struct {
	*innerTest
	events int
}

func (t *countingTest) Observe(*rafttest.Cluster) func(rafttest.Event) {
	return func(rafttest.Event) { t.events++ }
}

// doubledAppend is a run of part 4 that executes an append twice. Its fields make the run larger.
type doubledAppend struct {
	padding   int // bytes that x has before the append
	otherKeys int
	lostPuts  int // puts while the old leader is down
	putBytes  int // the size of each of those
	events    int // the cluster idles until it has had this many
}

// run returns what the failed test prints, and its recording.
func (d doubledAppend) run(t *testing.T) (report, recording string) {
	t.Helper()
	useCache(t)
	report = outputOf(t.Name()+fmt.Sprint(d), true, func(tb rafttest.TB) {
		inner := &countingTest{innerTest: tb.(*innerTest)}
		defer func() { inner.Logf("%v", recover()) }()
		c := rafttest.NewKVSeed(inner, 1, 3, part4.NewService)
		a, padding := c.Client(), strings.Repeat(".", d.padding)
		a.Put("x", padding)
		for i := range d.otherKeys {
			c.Client().Put(fmt.Sprint("key", i), "v")
		}
		call := a.StartAppend("x", "once;")
		c.RunUntil(call.Committed)
		c.CrashLeader()
		call.Wait()
		for range d.lostPuts {
			a.Put("y", strings.Repeat("v", d.putBytes))
		}
		for inner.events < d.events {
			c.Step()
		}
		c.Expect("x", padding+"once;")
	})
	_, file, _ := strings.Cut(report, "raftlab explore ")
	text, err := os.ReadFile(strings.Trim(file, "\"\n"))
	require.NoError(t, err)
	return report, string(text)
}

func TestCauseIsTheSameOnBothSidesOfEachLimit(t *testing.T) {
	const (
		otherEntries = 3   // the old leader also misses its successor's empty entry, the retry and the final get
		otherBytes   = 500 // more than those entries and the encoding of a put need
		finalEvents  = 100 // more than Expect needs
		doubled      = "once;once;"
	)
	smallest, _ := doubledAppend{}.run(t)
	cause, _, _ := strings.Cut(smallest, "\n")
	fillsLine := (rafttest.MostBytes - len(cause)) / 2 // the line with the cause quotes x twice
	fillsValue := rafttest.MostBytes - len(doubled)

	for _, limit := range []struct {
		name                  string
		below, above          doubledAppend
		inReport, inRecording string // how each shows an omission
	}{{
		name:  "mostBytes in a line",
		below: doubledAppend{padding: fillsLine}, above: doubledAppend{padding: fillsLine + 1},
		inReport: "bytes, shown from offset", inRecording: "bytes, shown from offset",
	}, {
		name:  "mostBytes in a value",
		below: doubledAppend{padding: fillsValue}, above: doubledAppend{padding: fillsValue + 1},
		inRecording: "bytes, checksum",
	}, {
		name:  "mostKeys",
		below: doubledAppend{otherKeys: rafttest.MostKeys - 1}, above: doubledAppend{otherKeys: rafttest.MostKeys},
		inReport: "The recording leaves out a server's data",
	}, {
		name:  "mostEvents",
		below: doubledAppend{events: rafttest.MostEvents - finalEvents}, above: doubledAppend{events: rafttest.MostEvents},
		inReport: "The recording leaves out the beginning", inRecording: `"Dropped":true`,
	}, {
		name:     "mostLostEntries",
		below:    doubledAppend{lostPuts: rafttest.MostLostEntries - otherEntries},
		above:    doubledAppend{lostPuts: rafttest.MostLostEntries - otherEntries + 1},
		inReport: "The recording leaves out the entries", inRecording: `"Omitted":`,
	}, {
		name:     "mostLostBytes",
		below:    doubledAppend{lostPuts: 1, putBytes: rafttest.MostLostBytes - otherBytes},
		above:    doubledAppend{lostPuts: 1, putBytes: rafttest.MostLostBytes},
		inReport: "The recording leaves out the entries", inRecording: `"Omitted":`,
	}} {
		t.Run(limit.name, func(t *testing.T) {
			for _, side := range []doubledAppend{limit.below, limit.above} {
				report, recording := side.run(t)
				require.Regexp(t, `^Exactly once: request 2 of client A \(append x once;\) was executed twice\. `+
					`.* from …?"\.*once;".* to …?"\.*once;once;".*\nResults: x is …?"\.*once;once;".* and not …?"\.*once;"`, report, "%+v", side)
				require.Regexp(t, `The faults:\n.* server \d crashes\n`, report, "%+v", side)
				require.Contains(t, recording, `"Kind":"crash"`, "%+v", side)
				if limit.inReport != "" {
					require.Equal(t, side == limit.above, strings.Contains(report, limit.inReport), "%+v:\n%s", side, report)
				}
				if limit.inRecording != "" {
					require.Equal(t, side == limit.above, strings.Contains(recording, limit.inRecording), "%+v", side)
				}
			}
		})
	}
}
