package grade

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/stretchr/testify/require"

	"raftkv/internal/labs"
)

// tree maps the paths of files to their contents.
type tree map[string][]byte

func (files tree) renamed(name func(string) string) tree {
	other := tree{}
	for old, text := range files {
		other[name(old)] = text
	}
	return other
}

func (files tree) in(folder string) tree {
	return files.renamed(func(name string) string { return folder + name })
}

func (files tree) and(more tree) tree {
	all := maps.Clone(files)
	maps.Copy(all, more)
	return all
}

func (files tree) zip(t *testing.T) []byte {
	t.Helper()
	var data bytes.Buffer
	z := zip.NewWriter(&data)
	for _, name := range slices.Sorted(maps.Keys(files)) {
		w, err := z.Create(name)
		require.NoError(t, err)
		_, err = w.Write(files[name])
		require.NoError(t, err)
	}
	require.NoError(t, z.Close())
	return data.Bytes()
}

func (files tree) tgz(t *testing.T) []byte {
	t.Helper()
	var data bytes.Buffer
	packed := gzip.NewWriter(&data)
	w := tar.NewWriter(packed)
	for _, name := range slices.Sorted(maps.Keys(files)) {
		require.NoError(t, w.WriteHeader(&tar.Header{Name: name, Size: int64(len(files[name])), Mode: 0o644}))
		_, err := w.Write(files[name])
		require.NoError(t, err)
	}
	require.NoError(t, w.Close())
	require.NoError(t, packed.Close())
	return data.Bytes()
}

// takeOnly writes a class folder with these files, and returns the work in its only submission.
func takeOnly(t *testing.T, tk *taker, class tree) (work, error) {
	t.Helper()
	found := findIn(t, class)
	require.Len(t, found, 1)
	return tk.take(found[0])
}

// findIn writes a class folder with these files, and returns its submissions.
func findIn(t *testing.T, class tree) []Submission {
	t.Helper()
	dir := t.TempDir()
	for name, text := range class {
		file := filepath.Join(dir, filepath.FromSlash(name))
		require.NoError(t, os.MkdirAll(filepath.Dir(file), 0o755))
		require.NoError(t, os.WriteFile(file, text, 0o644))
	}
	found, err := Find(dir)
	require.NoError(t, err)
	return found
}

func takerOf(t *testing.T, part string) *taker {
	t.Helper()
	lab, err := labs.Load(part)
	require.NoError(t, err)
	tk, err := newTaker(lab)
	require.NoError(t, err)
	return tk
}

// The skeleton of an earlier release has different holes from the current skeleton. It is left out, too.
func TestOlderSkeletonBesideTheWork(t *testing.T) {
	tk := takerOf(t, "part2")
	dir := t.TempDir()
	holes := append(slices.Collect(maps.Keys(tk.lab.Written(tk.given))), "commitTo", "deliverCommitted")
	require.NoError(t, tk.lab.Skeleton(filepath.Join(dir, "given"), holes))
	mine := handInFiles(t, tk.lab, dir, "mine/"+tk.lab.Dir, nil)
	want := slices.Concat(tk.solution["commit.go"], []byte("// mine\n"))
	require.NoError(t, os.WriteFile(filepath.Join(mine.Path, "commit.go"), want, 0o600))
	w, err := tk.take(Submission{Login: "ada", Path: dir})
	require.NoError(t, err)
	require.Equal(t, string(want), string(w.files["commit.go"]))
}

func TestAWholeLabFolderGetsNoRemark(t *testing.T) {
	tk := takerOf(t, "part3") // it has a storage.go, and so has internal/node
	dir := t.TempDir()
	require.NoError(t, tk.lab.Skeleton(dir, nil))
	w, err := tk.take(Submission{Login: "ada", Path: dir})
	require.NoError(t, err)
	require.Empty(t, w.remarks)
}

// The given files of an earlier release differ from ours, although the student has not touched them.
func TestUntouchedFilesOfAReleaseGetNoRemark(t *testing.T) {
	tk := takerOf(t, "part1")
	dir := t.TempDir()
	mine := handInFiles(t, tk.lab, dir, tk.lab.Dir, nil)
	released, err := zip.OpenReader("../testdata/solved-fac8617.zip")
	require.NoError(t, err)
	defer released.Close()
	text, err := fs.ReadFile(released, "part3-persistence/election.go")
	require.NoError(t, err)
	for remarks, text := range [][]byte{text, append(text, "// mine\n"...)} {
		require.NoError(t, os.MkdirAll(filepath.Join(dir, "rafttest"), 0o700))
		require.NoError(t, os.WriteFile(filepath.Join(dir, "rafttest", "old_test.go"), text, 0o600))
		w, err := tk.take(Submission{Login: mine.Login, Path: dir})
		require.NoError(t, err)
		require.Len(t, w.remarks, remarks)
	}
}

// The same work is found, however it arrives.
func TestFormsOfAHandIn(t *testing.T) {
	for _, part := range []string{"part1", "part4", "part6"} {
		tk := takerOf(t, part)
		mine, older, wide := tree{}, tree{}, tree{}
		for name, text := range tk.solution {
			mine[name], older[name] = slices.Concat(text, []byte("// mine\n")), slices.Concat(text, []byte("// older\n"))
			for _, unit := range utf16.Encode([]rune("\ufeff" + strings.ReplaceAll(string(mine[name]), "\n", "\r\n"))) {
				wide[name] = binary.LittleEndian.AppendUint16(wide[name], unit)
			}
		}
		dir := tk.lab.Dir + "/"
		ending := func(end string) func(string) string {
			return func(name string) string { return strings.TrimSuffix(name, ".go") + end }
		}
		loose := func(name string) string { // two files of one name get different numbers
			return ending(fmt.Sprintf("-%d.go", 1+strings.Count(name, "/")))(filepath.Base(name))
		}
		clone := older.and(older.in("part4-kvservice/")).and(older.in("part5-dedup/")).and(tree(tk.solution).in(dir))
		if part != "part4" {
			clone = older.in("raft/").and(older.in("part2-commands/")).and(tree(tk.solution).in(dir))
		}
		for form, class := range map[string]tree{
			"backslashes":     {"a.zip": mine.in(dir).renamed(func(name string) string { return strings.ReplaceAll(name, "/", `\`) }).zip(t)},
			"capitals":        {"A.ZIP": mine.in(dir).renamed(strings.ToUpper).zip(t)},
			"old code page":   {"a.zip": mine.in("M\x81ller/").zip(t)},
			"tar":             {"a.tar.gz": mine.in("./").tgz(t)},
			"wrong ending":    {"a.rar": mine.zip(t)},
			"no ending":       {"a": mine.tgz(t)},
			"Moodle":          {"Li Wei_7_assignsubmission_file/lab.zip": mine.in("mine/" + dir).zip(t)},
			"nested":          {"a.zip": tree{"x/b.tgz": tree{"c.zip": mine.zip(t)}.tgz(t)}.zip(t)},
			"macOS":           {"a.zip": mine.in("a/").and(older.in("__MACOSX/a/")).and(tree{"a/.DS_Store": nil}).zip(t)},
			"copied folder":   mine.in("a/mine/" + dir).and(older.in("a/mine - Copy/" + dir)),
			"copied files":    mine.and(older.renamed(ending(" - Kopie.go"))).and(older.renamed(ending("_old.go"))).and(older.renamed(ending(".go~"))).in("a/"),
			"with skeleton":   mine.in("a/new/").and(tree(tk.given).in("a/start/")),
			"with archive":    mine.in("a/lab/").and(tree{"a/lab.zip": older.zip(t)}),
			"twice the same":  mine.in("a/x/").and(mine.in("a/y/")),
			"in a clone":      clone.and(mine.in("mine/" + dir)).in("a/"),
			"Notepad":         wide.renamed(ending(".go.txt")).in("a/"),
			"Canvas, 2nd try": mine.renamed(loose).in("li_123_456_"),
		} {
			w, err := takeOnly(t, tk, class)
			require.NoError(t, err, "%s, %s", part, form)
			require.True(t, maps.EqualFunc(mine, w.files, bytes.Equal), "%s, %s: %v", part, form, w.remarks)
		}
	}
}

// What is not handed in comes from the skeleton, never from the solution.
func TestOnlyTheChangedFiles(t *testing.T) {
	tk := takerOf(t, "part1")
	w, err := takeOnly(t, tk, tree{"a/election.go": tk.solution["election.go"]})
	require.NoError(t, err)
	require.Equal(t, tk.given["raft.go"], w.files["raft.go"])
	require.Contains(t, string(w.files["replication.go"]), "write me")
	require.Contains(t, w.remarks, "replication.go was not handed in, so the skeleton's version was used")
}

// Each archive in testdata contains lab/raft.go, with one line.
func TestFormatsOfArchives(t *testing.T) {
	for _, ending := range []string{"7z", "rar", "tar.bz2", "tar.xz", "tar.zst"} {
		files, err := takeSmall(t, filepath.Join("testdata", "lab."+ending))
		require.NoError(t, err, ending)
		require.Equal(t, "package raft\n", string(files["raft.go"]), ending)
	}
}

func TestWhatCannotBeMarkedSaysWhy(t *testing.T) {
	tk := takerOf(t, "part1")
	whole := tree(tk.solution).tgz(t)
	deep := whole
	for range maxDepth {
		deep = tree{"in.zip": deep}.zip(t)
	}
	for why, class := range map[string]tree{
		"handed in: report.pdf":                    {"report.pdf": []byte("%PDF")},
		"handed in: nothing":                       {"a/.DS_Store": nil},
		"a.zip cannot be read: it is not a zip":    {"a.zip": nil},
		"a.tgz cannot be read: it does not unpack": {"a.tgz": whole[:len(whole)*3/4]},
		"it is nested in 4 other archives":         {"a.zip": deep},
	} {
		_, err := takeOnly(t, tk, class)
		require.ErrorContains(t, err, why)
		require.ErrorAs(t, err, new(labs.ProblemError))
	}
}

func TestUnpackingHasALimit(t *testing.T) {
	u := &unpacker{unpacked: maxUnpacked - 1<<16}
	err := u.archive("", 1, opener(bytes.NewReader(tree{"a.go": nil, "zeros": make([]byte, 1<<20)}.tgz(t))))
	require.ErrorIs(t, err, errTooMuch)
	require.Empty(t, u.sources)
}
