//go:build long

package olddata

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"compress/gzip"
	"flag"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/internal/kv/release"
	"raftkv/internal/labs"
)

var (
	sourcesFlag = flag.String("sources", "", "write the fixtures of the release whose sources are in this folder")
	releaseFlag = flag.String("release", release.Number, "the number of that release")
	outFlag     = flag.String("out", "", "the folder for data.tar.gz and solved.zip")
	portFlag    = flag.Int("port", 21740, "server N listens on this port plus N for Raft, and plus 10+N for HTTP")
)

// TestSystemWriteFixtures is the generator behind `make guard`. It also checks that the current code can read the new
// data, because a fixture must never change once it has been committed.
func TestSystemWriteFixtures(t *testing.T) {
	if *sourcesFlag == "" {
		t.Skip("needs -sources; `make guard` runs it")
	}
	require.DirExists(t, *outFlag, "-out must name a folder")
	released := build(t, *sourcesFlag)
	version := strings.Fields(string(released.run(t, t.TempDir(), "--version")))[1]
	if version != *releaseFlag {
		t.Fatalf("the commit builds release %s, not %s; check its row in CHANGELOG.md", version, *releaseFlag)
	}

	data, solved := filepath.Join(*outFlag, "data.tar.gz"), filepath.Join(*outFlag, "solved.zip")
	require.NoError(t, os.WriteFile(data, pack(t, record(t, released, *portFlag)), 0o644))
	checkDirectories(t, load(t, data, version))
	checkFiles(t, load(t, data, version), build(t, "../.."))
	require.NoError(t, os.WriteFile(solved, packSolutions(t, *sourcesFlag), 0o644))
}

// pack returns a folder as an archive for [unpack]. Unlike tar.Writer.AddFS, it leaves out the owner's name.
func pack(t *testing.T, dir string) []byte {
	var archive bytes.Buffer
	compressed := gzip.NewWriter(&archive)
	files := tar.NewWriter(compressed)
	require.NoError(t, fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		require.NoError(t, err)
		archived := path.Join("data", name)
		if entry.IsDir() {
			return files.WriteHeader(&tar.Header{Typeflag: tar.TypeDir, Name: archived + "/", Mode: 0o700})
		}
		content, err := os.ReadFile(filepath.Join(dir, name))
		require.NoError(t, err)
		require.NoError(t, files.WriteHeader(&tar.Header{Name: archived, Mode: 0o600, Size: int64(len(content))}))
		_, err = files.Write(content)
		return err
	}))
	require.NoError(t, files.Close())
	require.NoError(t, compressed.Close())
	return archive.Bytes()
}

// packSolutions returns a zip archive of the files that students hand in, as the release's parts have them.
// It changes the working directory for the rest of the test, because that is where labs.Load looks for the labs.
func packSolutions(t *testing.T, sources string) []byte {
	t.Chdir(sources)
	var archive bytes.Buffer
	files := zip.NewWriter(&archive)
	for _, part := range labs.Parts() {
		lab, err := labs.Load(part)
		require.NoError(t, err)
		for _, file := range lab.Files {
			name := path.Join(lab.Dir, file)
			content, err := os.ReadFile(name)
			require.NoError(t, err)
			entry, err := files.Create(name)
			require.NoError(t, err)
			_, err = entry.Write(content)
			require.NoError(t, err)
		}
	}
	require.NoError(t, files.Close())
	return archive.Bytes()
}
