//go:build long

package labs

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/internal/labs/judge"
)

// usesAHelper hands the decision whether a vote counts to a function of the student's.
var usesAHelper = []partEdit{
	{"part1-election/election.go", "reply.AskedTerm == cm.currentTerm && reply.VoteGranted", "counts(reply)"},
}

// The student has other names, a helper, a changed signature, and a field with which some of our functions do not compile.
func TestSuspectsInCodeUnlikeOurs(t *testing.T) {
	l, dir := load(t, "part1"), solved(t, "part1")
	applyEdits(t, dir, usesAHelper)
	restyle(t, l, dir)
	unlike := strings.NewReplacer(
		"votesReceived", "ballots",
		"becomeFollower(term Term,", "becomeFollower(_ bool, term Term,", ".becomeFollower(", ".becomeFollower(true, ",
	)
	for _, file := range l.Files {
		require.NoError(t, module{l.Dir + "/" + file: []byte(unlike.Replace(readFile(t, dir, l.Dir+"/"+file)))}.write(dir))
	}
	require.NoError(t, module{l.Dir + "/mine.go": []byte("package raft\n\nfunc counts(r RequestVoteReply) bool { return r.VoteGranted }\n")}.write(dir))
	before := snapshotOf(t, dir)

	v, err := l.check(dir)
	require.NoError(t, err)
	s := l.Suspects(t.Context(), dir, v, *l.Next(v, nil, false).Failure)
	require.Len(t, s.Functions, 1)
	require.Equal(t, "handleRequestVoteReply", s.Functions[0].Function)
	require.Equal(t, []Place{{"counts", filepath.Join(dir, l.Dir, "mine.go:3")}}, s.Helpers)
	require.Equal(t, before, snapshotOf(t, dir))
}

// twoMistakes breaks handleMatch and appendAfter.
var twoMistakes = []partEdit{
	{"part2-commands/replication.go", "if match <= cm.matchIndex[from] {", "if false {"},
	{"part2-commands/log.go", "entries []LogEntry) Index {\n", "entries []LogEntry) Index {\n*l = (*l)[: prev+1 : prev+1]\n"},
}

// The run needs two of our functions, but only one of them is behind the failure that the student sees.
func TestSuspectsBeginWithTheFailureShown(t *testing.T) {
	l, dir := load(t, "part2"), solved(t, "part2")
	applyEdits(t, dir, twoMistakes)
	l.Checks = []Check{{ID: "replication/4", Seeds: 1}}
	v, err := l.check(dir)
	require.NoError(t, err)
	s := l.Suspects(t.Context(), dir, v, v.Checks[0])
	require.Len(t, s.Functions, 1)
	require.Len(t, s.Later, 1)
	require.Equal(t, []string{"appendAfter", "handleMatch"}, []string{s.Functions[0].Function, s.Later[0].Function})
}

// The hybrid silently leaves out a function that does not compile, so this test makes sure that all of ours do.
func TestEveryFunctionCanBeSwapped(t *testing.T) {
	for _, part := range Parts() {
		l := load(t, part)
		files, err := l.Solution()
		require.NoError(t, err)
		p, err := parsePackage(files)
		require.NoError(t, err)
		var want []string
		for _, d := range p.functions() {
			f := parseFunction(d)
			d.code, want = f.insert(f.Body.Lbrace+1, "_ = 0;"), append(want, d.names[0])
		}
		for name, file := range p {
			files[name] = []byte(file.String())
		}
		h, err := l.newHybrid(files)
		require.NoError(t, err)
		selectable, err := h.build(t.Context(), l, filepath.Join(t.TempDir(), "program.exe"))
		require.NoError(t, err)
		require.ElementsMatch(t, want, selectable, part)
	}
}

func TestAProbeStopsAtItsLimit(t *testing.T) {
	for _, part := range []string{"part1", "part4"} { // a Raft and a service
		l := load(t, part)
		require.NoError(t, l.WithProgram(t.Context(), l.root, func(binary string) error {
			require.Equal(t, judge.Probed{Passed: true, Events: 20}, judge.Probe(t.Context(), []string{binary}, part, "chaos/1", 1, 20))
			return nil
		}))
	}
}
