package grade

import (
	"archive/zip"
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/internal/labs"
)

func TestFind(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{"b", "a", ".git"} {
		require.NoError(t, os.Mkdir(filepath.Join(dir, name), 0o755))
	}
	for _, name := range []string{"c.zip", "marks.csv"} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), nil, 0o644))
	}
	found, err := Find(dir, filepath.Join(dir, "marks.csv"))
	require.NoError(t, err)
	require.Equal(t, []Submission{{Login: "a", Path: filepath.Join(dir, "a")}, {Login: "b", Path: filepath.Join(dir, "b")}, {Login: "c", Path: filepath.Join(dir, "c.zip")}}, found)

	for _, name := range []string{
		"a.zip", "D.ZIP", "e.tar.gz", "notes.pdf", "Thumbs.db", "~$marks.xlsx",
		"Li Wei_71_assignsubmission_file_election.go", "Li Wei_71_assignsubmission_file_raft.go",
		"smith_LATE_123_4567_election-1.go", "smith_LATE_123_4568_raft.go",
		"Lab_kim_attempt_2026-01-02-03-04-05.txt", "Lab_kim_attempt_2026-01-02-03-04-05_x.zip",
	} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), nil, 0o644))
	}
	found, err = Find(dir, filepath.Join(dir, "marks.csv"))
	require.NoError(t, err)
	var logins []string
	for _, s := range found {
		logins = append(logins, s.Login+strings.Repeat("+", len(s.More)))
	}
	require.Equal(t, []string{"D", "Lab_kim+", "Li Wei_71+", "a", "a.zip", "b", "c", "e", "notes.pdf", "smith_123+"}, logins)
}

// takeSmall returns the files of a submission for the lab of small.
func takeSmall(t *testing.T, path string) (map[string][]byte, error) {
	w, err := (&taker{lab: small(t)}).take(Submission{Path: path})
	return w.files, err
}

// small is a lab in which a student writes one file.
func small(t *testing.T) labs.Lab {
	lab, err := labs.Load("part1")
	require.NoError(t, err)
	lab.Files = []string{"raft.go"}
	return lab
}

// takeFolder and takeZip hand in the same files in both ways.
func takeFolder(t *testing.T, files map[string]string) (map[string][]byte, error) {
	dir := filepath.Join(t.TempDir(), "student")
	require.NoError(t, os.Mkdir(dir, 0o755))
	for name, text := range files {
		path := filepath.Join(dir, filepath.FromSlash(name))
		require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
		require.NoError(t, os.WriteFile(path, []byte(text), 0o644))
	}
	return takeSmall(t, dir)
}

func takeZip(t *testing.T, write func(z *zip.Writer)) (map[string][]byte, error) {
	var data bytes.Buffer
	z := zip.NewWriter(&data)
	write(z)
	require.NoError(t, z.Close())
	path := filepath.Join(t.TempDir(), "student.zip")
	require.NoError(t, os.WriteFile(path, data.Bytes(), 0o644))
	return takeSmall(t, path)
}

func TestTake(t *testing.T) {
	for name, c := range map[string]struct {
		files map[string]string
		want  string // the text of raft.go, or with an ! why not
	}{
		"at the top":     {map[string]string{"raft.go": "ours", "raft_test.go": "theirs", "go.mod": "theirs"}, "ours"},
		"in the part":    {map[string]string{"part1-election/raft.go": "ours", "part2-commands/raft.go": "theirs"}, "ours"},
		"below a folder": {map[string]string{"lab 1/final/raft.go": "ours"}, "ours"},
		"top first":      {map[string]string{"raft.go": "ours", "old/raft.go": "theirs"}, "ours"},
		"twice":          {map[string]string{"old/raft.go": "1", "new/raft.go": "2"}, "!raft.go appears 2 times: new/raft.go, old/raft.go"},
		"missing":        {map[string]string{"draft.go": ""}, "!raft.go is missing"},
		"huge":           {map[string]string{"raft.go": strings.Repeat("x", maxFile+1)}, "!at most 262144 bytes are read"},
	} {
		t.Run(name, func(t *testing.T) {
			inFolder, errFolder := takeFolder(t, c.files)
			inZip, errZip := takeZip(t, func(z *zip.Writer) {
				for name, text := range c.files {
					w, err := z.Create(name)
					require.NoError(t, err)
					_, err = w.Write([]byte(text))
					require.NoError(t, err)
				}
			})
			if why, refused := strings.CutPrefix(c.want, "!"); refused {
				require.ErrorContains(t, errFolder, why)
				require.ErrorAs(t, errFolder, new(labs.ProblemError))
				require.ErrorContains(t, errZip, why)
				require.ErrorAs(t, errZip, new(labs.ProblemError))
				return
			}
			require.NoError(t, errFolder)
			require.NoError(t, errZip)
			require.Equal(t, map[string][]byte{"raft.go": []byte(c.want)}, inFolder)
			require.Equal(t, inFolder, inZip)
		})
	}
}

// New files are taken from the folder of the others. Tests and files that we have are not.
func TestTakeNewFiles(t *testing.T) {
	files := map[string]string{"lab/server.go": "theirs", "lab/votes_test.go": "", "lab/._votes.go": "", "votes.go": "", "lab/old/votes.go": ""}
	files["lab/raft.go"], files["lab/votes.go"] = "1", "2"
	got, err := takeFolder(t, files)
	require.NoError(t, err)
	require.Equal(t, map[string][]byte{"raft.go": []byte("1"), "votes.go": []byte("2")}, got)

	for i := range maxAdded {
		files[fmt.Sprintf("lab/%d.go", i)] = ""
	}
	_, err = takeFolder(t, files)
	require.ErrorContains(t, err, "there are more than 20 new source files")
}

func TestTakeRefusesWhatLeadsOut(t *testing.T) {
	secret := filepath.Join(t.TempDir(), "raft.go")
	require.NoError(t, os.WriteFile(secret, []byte("package secret"), 0o644))
	for name, why := range map[string]string{
		"../raft.go": "not allowed", "/raft.go": "not allowed", `a\..\raft.go`: "not allowed", "a/../raft.go": "not allowed", "": "not allowed",
	} {
		_, err := takeZip(t, func(z *zip.Writer) {
			_, err := z.CreateHeader(&zip.FileHeader{Name: name})
			require.NoError(t, err)
		})
		require.ErrorContains(t, err, why, name)
		require.ErrorAs(t, err, new(labs.ProblemError))
	}
	_, err := takeZip(t, func(z *zip.Writer) {
		header := &zip.FileHeader{Name: "raft.go"}
		header.SetMode(os.ModeSymlink | 0o777)
		w, err := z.CreateHeader(header)
		require.NoError(t, err)
		_, err = w.Write([]byte(secret))
		require.NoError(t, err)
	})
	require.ErrorContains(t, err, "raft.go cannot be read: it is not a regular file")

	path := filepath.Join(t.TempDir(), "no.zip")
	require.NoError(t, os.WriteFile(path, []byte("PK? no"), 0o644))
	_, err = takeSmall(t, path)
	require.ErrorContains(t, err, "no.zip cannot be read")
	require.ErrorAs(t, err, new(labs.ProblemError))
}

// A zip of some kilobytes may hold a file of gigabytes, and say that it is small.
func TestTakeIsNotFloodedByAZip(t *testing.T) {
	_, err := takeZip(t, func(z *zip.Writer) {
		w, err := z.Create("raft.go")
		require.NoError(t, err)
		zeros := make([]byte, 1<<20)
		for range 64 {
			_, err = w.Write(zeros)
			require.NoError(t, err)
		}
	})
	require.ErrorContains(t, err, "at most 262144 bytes are read")
}
