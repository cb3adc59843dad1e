package grade

import (
	"bytes"
	"os"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAPathHasALimit(t *testing.T) {
	const why = "it has a path with more than 100 folders or 4096 bytes"
	deepest := strings.Repeat("a/", 100)
	sources, err := unpackBytes(tree{deepest + "raft.go": nil, strings.Repeat("a", 4096): nil}.tgz(t))
	require.NoError(t, err)
	require.Len(t, sources, 1)
	for _, name := range []string{deepest + "a/notes.txt", strings.Repeat("a", 4097), strings.Repeat("./", 2048) + "raft.go"} {
		_, err := unpackBytes(tree{name: nil}.tgz(t))
		require.EqualError(t, err, why)
	}

	_, err = takeOnly(t, &taker{lab: small(t)}, tree{"ada.zip": tree{deepest + "lab.zip": tree{"raft.go": nil}.zip(t)}.zip(t)})
	require.ErrorContains(t, err, why, "the folders around an archive count too")
	_, err = takeOnly(t, &taker{lab: small(t)}, tree{"ada/" + deepest + "a/a/.keep": nil})
	require.ErrorContains(t, err, why, "so do folders without files")
}

func TestTextCountsWithItsSizeAsUTF8(t *testing.T) {
	const pairs = 10_000 // each grows from two bytes to four
	u := &unpacker{unpacked: maxUnpacked - 3*pairs}
	err := u.archive("", 1, opener(bytes.NewReader(tree{"a.go": bytes.Repeat([]byte("a\xe9"), pairs)}.zip(t))))
	require.ErrorIs(t, err, errTooMuch)
}

func TestTheGraderLeavesMemoryForTheCompiler(t *testing.T) {
	const onlyAsk = -1
	before, during := debug.SetMemoryLimit(onlyAsk), int64(0)
	o := Options{Part: "part1", Jobs: 2, Memory: 768 << 20, Report: func(Mark, bool) error {
		during = debug.SetMemoryLimit(onlyAsk)
		return nil
	}}
	_, err := Run(t.Context(), o, []Submission{{Login: "ada", Path: t.TempDir()}})
	require.NoError(t, err)
	require.EqualValues(t, 2*192<<20, during)
	require.Equal(t, before, debug.SetMemoryLimit(onlyAsk))
}

func TestAHugeFileIsRefusedWithoutReadingIt(t *testing.T) {
	t.Chdir(t.TempDir())
	require.NoError(t, os.WriteFile("big", nil, 0o600))
	require.NoError(t, os.Truncate("big", 256<<20+1))
	for _, o := range []Outputs{{CSV: "big"}, {JSON: "big"}} {
		_, err := OpenBook(o)
		require.ErrorContains(t, err, "big: the file is larger than raftlab's limit of 256 MiB")
	}

	_, err := ReadSeeds(strings.NewReader("1" + strings.Repeat(" ", 1<<20)))
	require.ErrorContains(t, err, "larger than the limit of 1 MB")
}
