//go:build long

package labs

import (
	"errors"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// One code base goes through all labs, in a style unlike ours. After each carry the lab is not solved:
// either the compiler's messages come with a reason, or a check fails. With our version of the functions
// that the README lists, it gets all points, and the student's own tests compile.
func TestOneCodeBaseThroughAllLabs(t *testing.T) {
	dir := solved(t, "part1")
	for i, part := range Parts()[1:] {
		l := load(t, part)
		restyle(t, load(t, Parts()[i]), dir)
		if test, ok := myTests[Parts()[i]]; ok {
			require.NoError(t, module{load(t, Parts()[i]).Dir + "/" + Parts()[i] + "_test.go": []byte(test)}.write(dir))
		}
		if part == "part2" {
			edit(t, dir, "part1-election/chaos_test.go", "\nfunc Test", "\nfunc TestAdded(t *testing.T) { oldLeaderReturns(t, 7) }\n\nfunc Test")
		}
		dir, _ = carry(t, part, dir)
		v, err := l.check(dir)
		if len(l.breakages) > 0 {
			require.ErrorContains(t, err, "New in "+part+": ")
		} else {
			require.NoError(t, err, part)
			require.Less(t, v.Points, l.Points()/2, part)
		}
		finish(t, l, dir, "")
		v, err = l.check(dir)
		require.NoError(t, err, part)
		require.Equal(t, l.Points(), v.Points, "%+v", v)
		require.Empty(t, l.Todos(dir), part)
		vet := exec.CommandContext(t.Context(), "go", "vet", "./...")
		vet.Dir, vet.Env = dir, append(os.Environ(), "GOWORK=off", "GOPROXY=off", "GOTOOLCHAIN=local")
		out, err := vet.CombinedOutput()
		require.NoError(t, err, "%s: %s", part, out)
	}
	var running, excluded string
	for name, text := range snapshotOf(t, dir) {
		if strings.HasPrefix(text, "//go:build ignore\n") {
			excluded += text
		} else if isTest(name) {
			running += text
		}
	}
	names := regexp.MustCompile(`Test(Added|Of\w+)`)
	require.ElementsMatch(t, []string{"TestAdded", "TestOfLab4", "TestOfLab6", "TestOfLab7"}, names.FindAllString(running, -1))
	require.Equal(t, []string{"TestOfLab2"}, names.FindAllString(excluded, -1))
}

// myTests are tests that a student writes in some of the labs. That of lab 2 calls a function that gets
// another parameter. The others use given helpers, and names that a later lab uses, too.
var myTests = map[string]string{
	"part2": `package raft
import "testing"
func TestOfLab2(t *testing.T) { NewConsensusModule(1, nil) }`,
	"part4": `package part4_test
import (
	"math/rand/v2"
	"testing"
	"raftkv/rafttest"
	"raftkv/rafttest/part4"
)
var joint = 3 + rand.N(2)
func TestOfLab4(t *testing.T) { putAll(t, rafttest.NewKV(t, joint, part4.NewService)) }`,
	"part6": `package raft
import "testing"
func TestOfLab6(t *testing.T) { install(newFollower(1), 2, 1) }`,
	"part7": `package raft
import "testing"
func TestOfLab7(t *testing.T) { step(newLeader(), Read{}) }`,
}

// If a student makes all changes but one, the code does not compile and the message says why, or a check
// that fails leads to that function. Some changes are not needed for full marks.
func TestAMissingChangeFailsItsCheck(t *testing.T) {
	for i, part := range Parts()[1:] {
		l := load(t, part)
		for _, change := range l.changes {
			t.Run(part+"/"+change.Function, func(t *testing.T) {
				dir, _ := carry(t, part, solved(t, Parts()[i]))
				finish(t, l, dir, change.Function)
				v, err := l.check(dir)
				if errors.As(err, new(ProblemError)) {
					require.ErrorContains(t, err, "New in "+part+": ")
					t.Log("does not compile")
					return
				}
				require.NoError(t, err)
				var failed []string
				for _, r := range v.Checks {
					if r.Status == Fail {
						failed = append(failed, r.ID)
					}
				}
				t.Log(v.Points, failed)
				named := func(id string) bool { return slices.Contains(change.Checks, id) }
				require.True(t, failed == nil || slices.ContainsFunc(failed, named), "%v fail, but cut.txt names %v", failed, change.Checks)
			})
		}
	}
}
