package labs

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/internal/labs/judge"
)

// cut.txt must fit the sources, and no line of the solution can be left. Only the long run
// compiles the skeletons.
func TestSkeletons(t *testing.T) {
	require.Equal(t, []string{"part1", "part2", "part3", "part4", "part5", "part6", "part7", "part8"}, Parts())
	for _, part := range Parts() {
		l := load(t, part)
		m, solution, err := l.skeleton(nil)
		require.NoError(t, err, part)
		require.NoError(t, l.leak(m, solution), part)
		require.Contains(t, []int{50, 100}, l.Points(),
			"the checks of %s add up to %d points; a lab keeps its total, so a new check must take its points from another check in checks.txt", part, l.Points())
		if all {
			t.Run(part, func(t *testing.T) { require.NoError(t, l.verify(t.TempDir())) })
		}
	}
}

func TestLeakIsFound(t *testing.T) {
	l := load(t, "part2")
	m, solution, err := l.skeleton(nil)
	require.NoError(t, err)
	m["rafttest/hidden.go"] = []byte("package rafttest\n\n// \treturn index >= l.lastIndex()\n\treturn index >= l.lastIndex()\n")
	require.ErrorContains(t, l.leak(m, solution), "rafttest/hidden.go has a line of the solution: return index >= l.lastIndex()")
}

// verify returns an error if the skeleton does not compile, if its first check does not fail
// for a missing function, or if the checks do not pass with the solution. work is an empty
// folder.
func (l Lab) verify(work string) error {
	m, solution, err := l.skeleton(nil)
	if err != nil {
		return err
	}
	if err := l.leak(m, solution); err != nil {
		return err
	}
	skeleton := filepath.Join(work, "skeleton")
	if err := m.write(skeleton); err != nil {
		return err
	}
	vet := exec.Command("go", "vet", "./...")
	vet.Dir = skeleton
	vet.Env = append(os.Environ(), "GOWORK=off", "GOPROXY=off", "GOTOOLCHAIN=local")
	if out, err := vet.CombinedOutput(); err != nil {
		return fmt.Errorf("the skeleton does not compile: %w\n%s", err, out)
	}
	v, err := l.check(skeleton)
	if err != nil {
		return fmt.Errorf("the skeleton: %w", err)
	}
	if v.Points != 0 || v.Checks[0].Hole == "" {
		return fmt.Errorf("the skeleton gets %d points, and %s fails: %s", v.Points, v.Checks[0].ID, v.Checks[0].Property)
	}
	if v, err = l.check(l.root); err != nil {
		return fmt.Errorf("the solution: %w", err)
	}
	if v.Points != l.Points() {
		return fmt.Errorf("the solution gets %d points: %+v", v.Points, v)
	}
	return nil
}

func (l Lab) check(dir string) (v Verdict, err error) {
	err = l.WithProgram(context.Background(), dir, func(binary string) error {
		v, err = l.Judge(context.Background(), binary, judge.Options{})
		return err
	})
	return v, err
}

// leak looks in a skeleton for lines that stood in the holes and in no other
// function of the part.
func (l Lab) leak(m module, solution []string) error {
	given, err := l.published()
	if err != nil {
		return err
	}
	kept := map[string]bool{}
	for name := range given {
		rules := map[string]string{}
		for _, d := range l.drops {
			rules[d.name] = d.rule
		}
		text := given[name]
		if file, _ := strings.CutPrefix(name, l.Dir+"/"); slices.Contains(l.Files, file) {
			if text, _, _, err = hollow(name, text, rules); err != nil {
				return err
			}
		}
		for line := range strings.SplitSeq(string(text), "\n") {
			kept[strings.TrimSpace(line)] = true
		}
	}
	secret := map[string]bool{}
	for _, line := range solution {
		if len(line) >= minSecret && !kept[line] {
			secret[line] = true
		}
	}
	for _, name := range slices.Sorted(maps.Keys(m)) {
		for line := range strings.SplitSeq(string(m[name]), "\n") {
			if secret[strings.TrimSpace(line)] {
				return fmt.Errorf("%s has a line of the solution: %s", name, strings.TrimSpace(line))
			}
		}
	}
	if len(secret) == 0 {
		return errors.New("the cut takes out nothing")
	}
	return nil
}

// minSecret is the length from which a line of the solution tells something.
// Shorter ones, such as return or cm.state = Leader, stand everywhere.
const minSecret = 18

// The chapters of labs 5 to 8 let the reader find these rules. Our solution explains them, and the
// skeleton must not. The earlier chapters explain each rule before they ask for the code.
func TestSkeletonsGiveAwayNoTrap(t *testing.T) {
	prose := func(l Lab, m module) (all string) {
		for name, text := range m {
			if strings.HasPrefix(name, l.Dir) && !isTest(name) {
				all += strings.Join(strings.Fields(strings.ReplaceAll(string(text), "//", "")), " ")
			}
		}
		return all
	}
	for part, answers := range map[string][]string{
		"part5": {"not higher than the highest"},
		"part6": {"always matches", "take a retry for a new request", "snapshot that was sent"},
		"part7": {"deposed and not know it", "sent after a read arrived", "earlier round would prove nothing", "commitIndex can be lower"},
		"part8": {"in force at its index", "until it knows that its removal", "joint configuration", "majority of the old voters"},
	} {
		l := load(t, part)
		ours, err := l.published()
		require.NoError(t, err)
		m, _, err := l.skeleton(nil)
		require.NoError(t, err)
		solution, skeleton := prose(l, ours), prose(l, m)
		for _, answer := range answers {
			require.True(t, strings.Contains(solution, answer), "the solution of %s does not say %q", part, answer)
			require.False(t, strings.Contains(skeleton, answer), "the skeleton of %s says %q", part, answer)
		}
		for name, text := range l.comments {
			require.True(t, strings.Contains(skeleton, name+" "+text), "%s/cut.txt has a comment for %s, which does not exist", part, name)
		}
	}
}

func TestReadmeHasTheRaceCommand(t *testing.T) {
	for _, part := range Parts() {
		l := load(t, part)
		if part < "part4" || part > "part7" {
			require.Empty(t, l.RaceTest(), part)
			continue
		}
		m, _, err := l.skeleton(nil)
		require.NoError(t, err)
		command := "go test -race -cpu 4 ./" + l.Dir + "/kvservice\n"
		require.Contains(t, string(m[l.RaceTest()]), command)
		require.Contains(t, string(m["README.md"]), command)
	}
}
