//go:build long

package bugs

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Each step of the chapter does what the chapter says.
func TestChapterWorks(t *testing.T) {
	root, after := steps(t)
	for i, says := range []string{"unexpected command {Kind:incr Key:visits", "", "", `"21"`} {
		out, err := after[i].Go(t.Context(), root, "test", "-run=TestChaosIncr", "./part5-dedup")
		require.Equal(t, says == "", err == nil, out)
		require.Contains(t, out, says)
	}
	out, err := after[2].Go(t.Context(), root, "test", "./part5-dedup/...")
	require.NoError(t, err, out)
}

// Where a chapter invites the reader to change a part, and says which of its tests fail, exactly those fail.
func TestChaptersNameTheTestsThatFail(t *testing.T) {
	root, err := Root(".")
	require.NoError(t, err)
	for _, tc := range []struct{ chapter, file, from, to, part, fails string }{
		{
			"03-commands.md", "part2-commands/commit.go", " && cm.log[n].Term == cm.currentTerm", "",
			"./part2-commands", "TestEntryOfAnOlderTermIsNotCommittedByCounting",
		},
		{
			"05-a-key-value-service.md", "part4-kvservice/kvservice/kvservice.go", " && sub.term == entry.Term", "",
			"./part4-kvservice/...", "TestResultOfOverwrittenEntryIsUnknown|TestOlderEntryInThePlaceOfTheRequest",
		},
	} {
		t.Run(tc.chapter, func(t *testing.T) {
			page, err := os.ReadFile(filepath.Join(root, "docs", "chapters", tc.chapter))
			require.NoError(t, err)
			source, err := os.ReadFile(filepath.Join(root, tc.file))
			require.NoError(t, err)
			require.Equal(t, 1, strings.Count(string(source), tc.from))
			changed := Files{tc.file: strings.Replace(string(source), tc.from, tc.to, 1)}

			for name := range strings.SplitSeq(tc.fails, "|") {
				require.Contains(t, string(page), "`"+name+"`")
				out, _ := changed.Go(t.Context(), root, "test", "-run=^"+name+"$", tc.part)
				require.Contains(t, out, "--- FAIL: "+name)
			}
			out, err := changed.Go(t.Context(), root, "test", "-skip=^("+tc.fails+")$", tc.part)
			require.NoError(t, err, out)
		})
	}
}
