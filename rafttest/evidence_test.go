package rafttest_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/internal/parttest"
	raft "raftkv/part3-persistence"
	"raftkv/rafttest"
	"raftkv/rafttest/part3"
	"raftkv/rafttest/part5"
)

// buried returns a long value with a word in its middle.
func buried(word string) string { return strings.Repeat("<", 2000) + word + strings.Repeat(">", 2000) }

// misreading is part 5, but server 2 reports "bad" wherever a value has "good".
type misreading struct {
	part5.Service
	id raft.ServerID
}

func newMisreading(id raft.ServerID, peerIDs []raft.ServerID, disk *raft.MapStorage) (misreading, rafttest.Effects) {
	n, effects := part5.NewService(id, peerIDs, disk)
	return misreading{n, id}, effects
}

func (n misreading) Data() map[string]string {
	data := n.Service.Data()
	for key, value := range data {
		if n.id == 2 {
			data[key] = strings.ReplaceAll(value, "good", "bad")
		}
	}
	return data
}

// garbling is part 3, but server 2 delivers "bad" wherever a command has "good".
type garbling struct {
	part3.Node
	id raft.ServerID
}

func newGarbling(id raft.ServerID, peerIDs []raft.ServerID, disk *raft.MapStorage) (garbling, rafttest.Effects) {
	n, effects := part3.NewNode(id, peerIDs, disk)
	return garbling{n, id}, effects
}

func (n garbling) Receive(message any) rafttest.Effects {
	effects := n.Node.Receive(message)
	for i, e := range effects.Commit {
		if n.id == 2 && e.Command != nil {
			effects.Commit[i].Command = bytes.ReplaceAll(e.Command, []byte("good"), []byte("bad"))
		}
	}
	return effects
}

func expectAnotherValue(t rafttest.TB) {
	c := rafttest.NewKV(t, 3, part5.NewService)
	c.Client().Put("x", buried("bad"))
	c.Expect("x", buried("good"))
}

func TestShortenedFailureShowsTheDifference(t *testing.T) {
	for name, story := range map[string]func(rafttest.TB){
		"a read": expectAnotherValue,
		"one server's value": func(t rafttest.TB) {
			c := rafttest.NewKV(t, 3, newMisreading)
			c.Client().Put("x", buried("good"))
			c.Expect("x", buried("good"))
		},
		"two servers' values under a long key": func(t rafttest.TB) {
			c := rafttest.NewKV(t, 3, newMisreading)
			c.Client().Put(buried("key"), buried("good"))
			c.WaitDataEqual()
		},
		"a value that is still being written": func(t rafttest.TB) {
			c := rafttest.NewKV(t, 3, part5.NewService)
			c.Client().Put("x", buried("bad"))
			deaf := c.Client()
			c.LoseAnswersTo(deaf)
			deaf.StartAppend("x", "")
			c.Go(func() { c.RunFor(10 * rafttest.ElectionTimeout) })
			c.Expect("x", buried("good"))
		},
		"a stale read": func(t rafttest.TB) {
			c := rafttest.NewKV(t, 3, newHasty)
			a := c.Client()
			a.Put("x", buried("bad"))
			c.Isolate(c.WaitForLeader())
			c.Client().Put("x", buried("good"))
			a.Get("x")
			c.Heal()
			c.WaitDataEqual()
			c.Expect("x", buried("good"))
		},
		"an applied command": func(t rafttest.TB) {
			c := rafttest.New(t, 3, newGarbling)
			c.Commit(buried("good"))
			c.WaitAllEqual()
		},
		"an entry in the log": func(t rafttest.TB) {
			c := rafttest.New(t, 1, newEditor)
			c.Commit(slices.Repeat([]string{buried("good")}, editedIndex)...)
			c.Server(1).Node().(editor).plant(func(e *rafttest.Entry) { e.Command = []byte(buried("bad")) })
			c.Commit("x")
		},
		"a list of commands": func(t rafttest.TB) {
			c, side := rafttest.New(t, 1, part3.NewNode), slices.Repeat([]string{strings.Repeat("x", 100)}, 10)
			c.Commit(slices.Concat(side, []string{buried("bad")}, side)...)
			c.WaitAllApplied(slices.Concat(side, []string{buried("good")}, side)...)
		},
	} {
		t.Run(name, func(t *testing.T) {
			failure, _, _ := strings.Cut(failureOf(1, story), "The last steps")
			require.Regexp(t, `…"<+bad>+"… \(4003 bytes, shown from offset 1970\)`, failure)
			require.Regexp(t, `…"<+good>+"… \(4004 bytes, shown from offset 1970\)`, failure)
		})
	}
}

func TestShortenedFailureShowsTheDifferenceInAnyCharacters(t *testing.T) {
	for filler, quoted := range map[string]string{"世": "世", "\x00": `\x00`, "\u200b": `\u200b`} {
		side := strings.Repeat(filler, 1000)
		failure := failureOf(1, func(t rafttest.TB) {
			c := rafttest.NewKV(t, 1, part5.NewService)
			c.Client().Put("x", side+"é"+side)
			c.Expect("x", side+"è"+side)
		})
		require.Contains(t, failure, `x is …"`+quoted)
		require.Contains(t, failure, quoted+"é"+quoted)
		require.Contains(t, failure, quoted+"è"+quoted)
	}
}

func TestShortenedFailureShowsWhichAppendIsMissing(t *testing.T) {
	const key = "tenants/acme-corporation/users/00004711/settings/notifications/email"
	failure := failureOf(1, func(t rafttest.TB) {
		c := rafttest.NewKV(t, 3, newHasty)
		a, record := c.Client(), func(n int) string { return fmt.Sprint("write ", n, strings.Repeat(".", 100)) }
		for n := range 11 {
			a.Append(key, record(n))
		}
		c.Isolate(c.WaitForLeader())
		c.Client().Append(key, record(11))
		a.Get(key)
		c.Heal()
		c.Expect("other", "")
	})
	require.Contains(t, failure, "append("+key+`, "write 10.`)
	require.Regexp(t, `In the order of the log, request 12 of client A finds …"\.+write 11\.`, failure)
}

func TestClientOfAnotherClusterCanLoseItsAnswers(t *testing.T) {
	c, other := rafttest.NewKV(t, 1, part5.NewService), rafttest.NewKV(t, 1, part5.NewService)
	a := c.Client()
	other.LoseAnswersTo(a)
	call := a.StartPut("x", "1")
	c.RunFor(10 * rafttest.ElectionTimeout)
	require.False(t, call.Done())
	other.HearAgain(a)
	call.Wait()
}

// judge is a recorder that also keeps the verdict.
type judge struct {
	rafttest.TB
	verdict *parttest.Verdict
}

func (j judge) Broken(v parttest.Verdict) { *j.verdict = v }

func TestJudgeGetsWholeValues(t *testing.T) {
	var v parttest.Verdict
	failureOf(1, func(t rafttest.TB) { expectAnotherValue(judge{t, &v}) })
	require.Equal(t, fmt.Sprintf("x is %q and not %q", buried("bad"), buried("good")), v.Got)
	require.Equal(t, fmt.Sprintf("x is %q", buried("good")), v.Want)
	require.Contains(t, v.When, buried("bad"))
	require.Contains(t, v.Problem, "<bad>")
}
