//go:build long

package explore

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/internal/bugs"
)

// This runs the tests that use forEachLesson again, with the bug of each lesson that has one.
func TestLessonsWithTheirBugs(t *testing.T) {
	root, err := filepath.Abs("../..")
	require.NoError(t, err)
	zoo, err := bugs.Bugs(root)
	require.NoError(t, err)
	for _, l := range Lessons {
		fields, err := Fields(l.Begin)
		require.NoError(t, err)
		if !fields.Has("bug") {
			continue
		}
		t.Run(fields.Get("bug"), func(t *testing.T) {
			bug, err := bugs.Named(zoo, []string{fields.Get("bug")})
			require.NoError(t, err)
			files, err := bug[0].Apply(root)
			require.NoError(t, err)
			out, err := files.Go(t.Context(), root, "test", "./internal/explore", "-v", "-tags", "long",
				"-run", "IgnoreTheNarration|StepsMatchTheWay|TicksAreEarned|AdviceLeads", "-planted", bug[0].Name)
			require.NoError(t, err, out)
			require.Contains(t, out, "--- PASS: TestStepsMatchTheWay/")
			t.Log(out)
		})
	}
}
