package rafttest_test

import (
	"encoding/json"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/rafttest"
	"raftkv/rafttest/internal/example"
	"raftkv/rafttest/part3"
	"raftkv/rafttest/part5"
	"raftkv/rafttest/part8"
)

// recordedLines runs a failing test and returns the lines of its recording.
func recordedLines(t *testing.T, test func(rafttest.TB)) []string {
	t.Helper()
	useCache(t)
	_, file, _ := strings.Cut(outputOf(t.Name(), true, test), "raftlab explore ")
	text, err := os.ReadFile(strings.Trim(file, "\"\n"))
	require.NoError(t, err)
	return slices.Collect(strings.Lines(string(text)))
}

func TestRecordingAbridgesValuesAnswersAndSnapshots(t *testing.T) {
	word := strings.Repeat("€", 50)
	lines := recordedLines(t, func(inner rafttest.TB) {
		c := rafttest.NewKVSeed(inner, 1, 3, part8.NewService)
		c.Crash(c.Server(3))
		client := c.Client()
		for range 40 {
			client.Append("x", word)
		}
		c.Expect("x", strings.Repeat(word, 40))
	})
	require.Less(t, slices.Max(rafttest.Map(lines, func(line string) int { return len(line) })), 40*len(word))
	text, end := strings.Join(lines, ""), strings.Repeat("€", 18)
	require.Contains(t, text, `"x":"`+end+"…"+end+" (6000 bytes, checksum ")
	require.Contains(t, text, `"LastIncludedIndex":40`)
}

func TestRecordingKeepsLongValuesApart(t *testing.T) {
	side := strings.Repeat("a", 900)
	text := strings.Join(recordedLines(t, func(inner rafttest.TB) {
		client := rafttest.NewKVSeed(inner, 1, 3, part5.NewService).Client()
		client.Put("x", side+"old"+side)
		client.CAS("x", side+"old"+side, side+"new"+side)
	}), "")
	values := regexp.MustCompile(`"x":"[^"]*"`).FindAllString(text, -1)
	slices.Sort(values)
	require.Len(t, slices.Compact(values), 2)
	require.Regexp(t, `cas x a+…a+ a+…a+"`, text)
}

func TestRecordingKeepsTheShortArgumentsOfALongCall(t *testing.T) {
	expected, value := strings.Repeat("a", 1000), strings.Repeat("b", 1000)
	text := strings.Join(recordedLines(t, func(inner rafttest.TB) {
		rafttest.NewKVSeed(inner, 1, 3, part5.NewService).Client().CAS("x", expected, value)
	}), "")
	require.Contains(t, text, `"cas x `+expected+" "+value, "the call")
	require.Contains(t, text, ": cas x "+expected+" "+value, "the request")
}

func TestObserverGetsWholeValues(t *testing.T) {
	o, value := &observer{T: t}, strings.Repeat("a", 2000)
	c := rafttest.NewKVSeed(o, 1, 3, part5.NewService)
	c.Client().Put("x", value)
	c.Read("x")
	arrival, result := o.events[len(o.events)-2], o.events[len(o.events)-1]
	require.Contains(t, arrival.Message.Text, value)
	require.Contains(t, result.Text, value)
}

func TestRecordingKeepsALongMessageOnlyIfItArrives(t *testing.T) {
	lines := recordedLines(t, func(inner rafttest.TB) {
		c := rafttest.NewSeed(inner, 1, 3, part3.NewNode)
		c.Crash(c.Server(3))
		for range 110 {
			c.Commit("x")
		}
		c.RunFor(rafttest.Heartbeat)
		c.Restart(c.Server(3))
		c.WaitAllEqual()
	})
	var long []int
	for _, line := range lines {
		var e struct {
			Message struct{ Fields struct{ Entries []struct{} } }
		}
		require.NoError(t, json.Unmarshal([]byte(line), &e))
		if n := len(e.Message.Fields.Entries); n > 100 {
			long = append(long, n)
		}
	}
	require.Equal(t, []int{111}, long, "only the message that brings server 3 up to date")
	require.Contains(t, strings.Join(lines, ""), `"Omitted":101`)
}

func TestLogAllocatesOnce(t *testing.T) {
	for _, c := range []*rafttest.Cluster{rafttest.New(t, 1, part3.NewNode), rafttest.New(t, 1, example.NewNode)} {
		for range 50 {
			c.Commit("x")
		}
		node := c.Leader().Node().(rafttest.LogNode)
		require.Equal(t, 1, int(testing.AllocsPerRun(100, func() { node.Log() })), "%T", node)
	}
}
