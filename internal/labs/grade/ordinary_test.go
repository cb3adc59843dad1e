package grade

import (
	"archive/tar"
	"bytes"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestNamesInOtherCodePages(t *testing.T) {
	const (
		homework = "\xa7\x40\xb7\x7e" // 作業 in Big5
		commerce = "\xb0\xd3\xb7\x7e" // 商業 in Big5, whose middle bytes are valid UTF-8
		circle   = "\x89\x7e"         // 円 in Shift JIS
		table    = "\x95\x5c"         // 表 in Shift JIS
		cafe     = "caf\xe9"          // café in Latin-1
	)
	work, old := tree{"raft.go": []byte("work")}, tree{"raft.go": []byte("old")}
	for name, files := range map[string]tree{
		"Big5":                    work.in(homework + "/"),
		"Big5, partly UTF-8":      work.in(commerce + "/lab/"),
		"Shift JIS":               work.in(circle + "/"),
		"a backslash and a dot":   work.in(table + ".v2/"),
		"backslashes for slashes": work.in(cafe + `\`),
		"a backup":                work.in(cafe + "/").and(old.in(cafe + "~/part1-election/")),
		"a backup of Big5":        work.in(homework + "/").and(old.in(homework + "~/")),
		"an archive in it":        {homework + "/lab.zip": work.zip(t)},
	} {
		w, err := takeOnly(t, &taker{lab: small(t)}, tree{"ada.zip": files.zip(t)})
		require.NoError(t, err, name)
		require.Equal(t, "work", string(w.files["raft.go"]), name)
	}
	_, err := takeOnly(t, &taker{lab: small(t)}, tree{"ada.zip": old.in("café~/").zip(t)})
	require.ErrorContains(t, err, "raft.go is missing", "in UTF-8, a tilde is a tilde")

	if runtime.GOOS == "linux" { // other systems need a name to be Unicode
		w, err := takeOnly(t, &taker{lab: small(t)}, work.in(homework+"/"+circle+"/"))
		require.NoError(t, err)
		require.Equal(t, "work", string(w.files["raft.go"]))
	}
}

func TestABackupAmongTheUploadsIsIgnored(t *testing.T) {
	work, old := tree{"raft.go": []byte("work")}, tree{"raft.go": []byte("old")}
	w, err := takeOnly(t, &taker{lab: small(t)}, tree{"ada_LATE_1001_50001_lab.zip": work.zip(t), "ada_LATE_1001_50002_lab.zip~": old.zip(t)})
	require.NoError(t, err)
	require.Equal(t, "work", string(w.files["raft.go"]))
}

// tarEntry is a file in a tar archive, or a hard link if link is set.
type tarEntry struct{ name, text, link string }

func tarOf(t *testing.T, entries ...tarEntry) []byte {
	t.Helper()
	var data bytes.Buffer
	w := tar.NewWriter(&data)
	for _, e := range entries {
		header := &tar.Header{Name: e.name, Size: int64(len(e.text)), Linkname: e.link}
		if e.link != "" {
			header.Typeflag = tar.TypeLink
		}
		require.NoError(t, w.WriteHeader(header))
		_, err := w.Write([]byte(e.text))
		require.NoError(t, err)
	}
	require.NoError(t, w.Close())
	return data.Bytes()
}

func TestATarThatListsAFileTwice(t *testing.T) {
	work := tarEntry{name: "lab/raft.go", text: "work"}
	for name, entries := range map[string][]tarEntry{
		"as a link to itself": {work, {name: "./lab/raft.go", link: "lab/raft.go"}},
		"unchanged":           {work, work},
		"updated":             {{name: "./lab/raft.go", text: "old"}, work},
	} {
		w, err := takeOnly(t, &taker{lab: small(t)}, tree{"ada.tar": tarOf(t, entries...)})
		require.NoError(t, err, name)
		require.Equal(t, map[string][]byte{"raft.go": []byte("work")}, w.files, name)
		require.Empty(t, w.remarks, name)
	}
}

func TestFilesThatOnlyShareTheirNameAreKept(t *testing.T) {
	inner := tarOf(t, tarEntry{name: "snapshot.go", text: "package raft // inner"})
	sources, err := unpackBytes(tarOf(t,
		tarEntry{name: "before.tar", text: string(inner)},
		tarEntry{name: "snapshot.go", text: "package raft"},
		tarEntry{name: "snapshot.go", text: "package kvservice"},
		tarEntry{name: "\xa4\xa4/raft.go"}, tarEntry{name: "\xa4\xe5/raft.go"},
		tarEntry{name: "after.tar", text: string(inner)},
	))
	require.NoError(t, err)
	require.Len(t, sources, 6)
}

// The stored grade stands for one from an older Go. The syntax error spares the test the compiler.
func TestNoProgramIsCompiledAgain(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "election.go"), []byte("not Go"), 0o600))
	grade := func(known ...Mark) Mark {
		class, err := Run(t.Context(), Options{Part: "part1", Known: known}, []Submission{{Login: "ada", Path: dir}})
		require.NoError(t, err)
		return class.Marks[0]
	}
	first := grade()
	require.Equal(t, NoProgram, first.Status)
	stored := first
	stored.Notes = []string{"undefined: strings.CutLast"}
	require.Equal(t, first, grade(stored))

	stored.Status, stored.Points = Graded, 50
	require.Equal(t, 50, grade(stored).Points, "any other grade is reused")
}
