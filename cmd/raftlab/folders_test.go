package main

import (
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"
)

// inNewLab enters a new folder, and writes the skeletons of parts into its subfolder mine.
func inNewLab(t *testing.T, parts ...string) {
	t.Helper()
	root, err := filepath.Abs(filepath.Join("..", ".."))
	require.NoError(t, err)
	t.Setenv("RAFTKV", root)
	t.Chdir(t.TempDir())
	_, err = lab(t, "skeleton", parts[0], "--out", "mine")
	require.NoError(t, err)
	for _, part := range parts[1:] {
		_, err = lab(t, "skeleton", part, "--out", part)
		require.NoError(t, err)
		l, err := labOf(part, "")
		require.NoError(t, err)
		require.NoError(t, os.Rename(filepath.Join(part, l.Dir), filepath.Join("mine", l.Dir)))
	}
}

func contentsOf(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.FromSlash(name))
	require.NoError(t, err)
	return string(text)
}

// requireChosen requires that a command in dir works on a part in the folder want.
func requireChosen(t *testing.T, dir, part, want string) {
	t.Helper()
	l, err := labOf(filepath.FromSlash(dir), "")
	require.NoError(t, err, dir)
	require.Equal(t, part, l.Part, dir)
	require.Equal(t, filepath.FromSlash(want), filepath.Clean(l.Locate(filepath.FromSlash(dir))), dir)
}

// The syntax error shows which code is checked, and spares the test the compiler.
func TestACopyOfThePartCountsByItself(t *testing.T) {
	inNewLab(t, "part1")
	original := contentsOf(t, "mine/part1-election/election.go")
	copies := []string{"mine/part1-election-v2", "mine/part1-old", "mine/backup"}
	for _, copied := range copies {
		require.NoError(t, os.CopyFS(copied, os.DirFS("mine/part1-election")))
		requireChosen(t, copied+"/serve", "part1", copied)
		t.Run(copied, func(t *testing.T) {
			t.Chdir(copied)
			_, err := lab(t, "hint", "--take", "startElection")
			require.NoError(t, err)
			require.Contains(t, contentsOf(t, "election.go"), "cm.currentTerm++")
			require.Equal(t, original, contentsOf(t, "../part1-election/election.go"))
		})

		_, err := lab(t, "skeleton", "part2", "--from", copied, "--out", "mine2")
		require.ErrorContains(t, err, filepath.FromSlash(copied)+" is a copy of part1-election")
		require.NoDirExists(t, "mine2")

		require.NoError(t, os.WriteFile(copied+"/raft.go", []byte("not Go"), 0o600))
		out, err := lab(t, "check", copied)
		require.ErrorIs(t, err, errNotAll)
		require.Contains(t, filepath.ToSlash(out), copied+"/raft.go:1:1")
		require.NoError(t, os.WriteFile(copied+"/raft.go", []byte("package raft"), 0o600))
	}
	require.NoError(t, os.Remove("mine/part1-old/election.go"))
	requireChosen(t, "mine/part1-old", "part1", "mine/part1-old")
	_, err := lab(t, "skeleton", "part2", "--from", "mine/part1-old", "--out", "mine2")
	require.ErrorContains(t, err, "is a copy of part1-election")

	// Type-checking the copies' tests would make skeleton slow. TestCopiesBesideTheOriginalAreCarriedAlong covers that case.
	for _, copied := range copies {
		tests, err := filepath.Glob(copied + "/*_test.go")
		require.NoError(t, err)
		for _, name := range tests {
			require.NoError(t, os.Remove(name))
		}
	}
	_, err = lab(t, "skeleton", "part2", "--from", "mine/part1-election", "--out", "mine2")
	require.NoError(t, err, "copies beside the original are no obstacle")
}

func TestAnotherPartIsNoCopy(t *testing.T) {
	inNewLab(t, "part1", "part2")
	require.NoError(t, os.CopyFS("mine/part2-commands-v2", os.DirFS("mine/part2-commands")))
	requireChosen(t, "mine/part2-commands-v2", "part2", "mine/part2-commands-v2")

	for folder, function := range map[string]string{"mine/part2-commands": "startElection", "mine/part2-commands-v2": "handleRequestVote"} {
		t.Run(folder, func(t *testing.T) {
			t.Chdir(folder)
			first, second := contentsOf(t, "../part1-election/election.go"), contentsOf(t, "election.go")
			_, err := lab(t, "hint", "--part", "part1", "--take", function)
			require.NoError(t, err)
			require.NotEqual(t, first, contentsOf(t, "../part1-election/election.go"))
			require.Equal(t, second, contentsOf(t, "election.go"))
		})
	}
}

// Labs 1 and 2 share file names, so the module around a copy does not show which of the two it is.
func TestACopyOfAnEarlierPartIsNotTakenForThisLab(t *testing.T) {
	inNewLab(t, "part2")
	_, err := lab(t, "skeleton", "part1", "--out", "first")
	require.NoError(t, err)
	for copied, original := range map[string]string{
		"old": "first/part1-election", "part2-mine": "first/part1-election", "backup": "mine/part2-commands",
	} {
		require.NoError(t, os.CopyFS("mine/"+copied, os.DirFS(original)))
	}
	requireChosen(t, "mine/old", "part1", "mine/old")
	requireChosen(t, "mine/old/serve", "part1", "mine/old")
	requireChosen(t, "mine/backup", "part2", "mine/backup")
	requireChosen(t, "mine/part2-mine", "part2", "mine/part2-mine") // the student's choice of a name comes first

	require.NoError(t, os.Remove("mine/backup/doc.go"))
	requireChosen(t, "mine/backup", "part2", "mine/backup")

	symlink(t, filepath.FromSlash("../first/part1-election"), "mine/lab1")
	requireChosen(t, "mine/lab1", "part1", "mine/lab1")
}

func TestStrayFilesOfAnEarlierPartDoNotChangeTheLab(t *testing.T) {
	inNewLab(t, "part2")
	_, err := lab(t, "skeleton", "part1", "--out", "first")
	require.NoError(t, err)
	require.NoError(t, os.CopyFS("mine", os.DirFS("first/part1-election")))
	for _, dir := range []string{"mine", "mine/rafttest", "mine/part2-commands/serve"} {
		requireChosen(t, dir, "part2", "mine")
	}
}

// The folder has all the files of lab 2, but the doc.go of lab 1.
func TestAMixtureOfTwoPartsIsNotGuessed(t *testing.T) {
	inNewLab(t, "part2")
	require.NoError(t, os.CopyFS("mine/work", os.DirFS("mine/part2-commands")))
	_, err := lab(t, "skeleton", "part1", "--out", "first")
	require.NoError(t, err)
	require.NoError(t, os.Rename("first/part1-election/doc.go", "mine/work/doc.go"))
	_, err = lab(t, "check", "mine/work")
	require.ErrorContains(t, err, "cannot tell which part is in mine/work")
}

func TestCopiesInALabWithTwoParts(t *testing.T) {
	inNewLab(t, "part5")
	for copied, original := range map[string]string{"raft-v2": "part3-persistence", "service-v2": "part5-dedup", "part5-dedup/kvservice-v2": "part5-dedup/kvservice"} {
		require.NoError(t, os.CopyFS("mine/"+copied, os.DirFS("mine/"+original)))
	}
	require.NoError(t, os.WriteFile("mine/internal/raft.go", nil, 0o600))
	requireChosen(t, "mine/internal", "part5", "mine")
	requireChosen(t, "mine/raft-v2", "part3", "mine/raft-v2")
	requireChosen(t, "mine/service-v2/kvservice", "part5", "mine/service-v2")
	requireChosen(t, "mine/part5-dedup/kvservice-v2", "part5", "mine/part5-dedup/kvservice-v2")
	_, err := lab(t, "skeleton", "part6", "--from", "mine/raft-v2", "--out", "mine6")
	require.ErrorContains(t, err, "is a copy of part3-persistence")
}

// In lab 6, both the part's folder and its kvservice have a snapshot.go.
func TestTheServiceIsNoCopyOfTheRaft(t *testing.T) {
	inNewLab(t, "part6")
	requireChosen(t, "mine/part6-snapshots/kvservice", "part6", "mine")
	require.NoError(t, os.CopyFS("mine/backup", os.DirFS("mine/part6-snapshots")))
	require.NoError(t, os.Remove("mine/backup/log.go"))
	requireChosen(t, "mine/backup", "part6", "mine/backup")
}

func TestTheParentOfALinkedFolder(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Windows goes up from the link itself")
	}
	inNewLab(t, "part1")
	require.NoError(t, os.Mkdir("work", 0o700))
	work, err := filepath.Abs("work")
	require.NoError(t, err)
	link := filepath.Join(t.TempDir(), "link")
	symlink(t, work, link)
	t.Chdir(link)

	requireChosen(t, "../mine/part1-election", "part1", "../mine")
	_, err = lab(t, "skeleton", "part2", "--from", "../mine", "--out", "../mine/next")
	require.ErrorContains(t, err, "is inside")
	_, err = lab(t, "skeleton", "part2", "--from", "../mine", "--out", "../mine2")
	require.NoError(t, err)
	_, err = lab(t, "zoo", "overlay", "double-vote", "--out", "../overlay")
	require.NoError(t, err)
	require.DirExists(t, "../overlay")

	symlink(t, filepath.Join(work, "..", "mine"), link+"2")
	t.Chdir(filepath.Join(link+"2", "part1-election"))
	_, err = lab(t, "skeleton", "part2", "--from", "..", "--out", "next")
	require.ErrorContains(t, err, "is inside", "if the link is further up, both paths must keep it")
}

func TestLinksInALab(t *testing.T) {
	inNewLab(t, "part1")
	elsewhere := filepath.Join(t.TempDir(), "elsewhere")
	require.NoError(t, os.Rename("mine/part1-election", elsewhere))
	symlink(t, elsewhere, "mine/part1-election")
	symlink(t, elsewhere, "mine/part1-now")
	requireChosen(t, "mine/part1-now", "part1", "mine")

	link, err := filepath.Abs("mine/part1-election")
	require.NoError(t, err)
	t.Chdir(link) // with an absolute path, $PWD keeps the link, as in a shell
	_, err = lab(t, "hint", "--take", "startElection")
	require.NoError(t, err)
	require.Contains(t, contentsOf(t, "election.go"), "cm.currentTerm++")
}

func TestOutMustBeNewOrEmptyHoweverItIsSpelt(t *testing.T) {
	inNewLab(t, "part1")
	t.Chdir("mine")
	const work = "part1-election/election.go"
	require.NoError(t, os.WriteFile(work, []byte("my work"), 0o600))
	for _, args := range [][]string{
		{"starter", "part1", "--from", "school/raftkv", "--out", ""},
		{"starter", "part1", "--from", "school/raftkv", "--out", "missing/.."},
		{"skeleton", "part1", "--out", "missing/../../mine"},
		{"skeleton", "part2", "--from", ".", "--out", "../missing/.."},
		{"explore", "--out", "missing/.."},
	} {
		_, err := lab(t, args...)
		require.ErrorContains(t, err, "is not empty", args)
		require.Equal(t, "my work", contentsOf(t, work), args)
	}
}
