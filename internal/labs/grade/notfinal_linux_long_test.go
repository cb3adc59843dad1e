//go:build long && linux

package grade

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"raftkv/internal/bugs"
	"raftkv/internal/labs"
)

func TestAMarkThatIsNotFinalIsShownButNotCached(t *testing.T) {
	lab, err := labs.Load("part2")
	require.NoError(t, err)
	hoards, err := bugs.ParseChange("--- part2-commands/raft.go\n+var hoard [][]byte\n+\n func (cm *ConsensusModule) takeEffects() Effects {\n+\thoard = append(hoard, make([]byte, 2000))\n")
	require.NoError(t, err)
	submissions := []Submission{handIn(t, lab, t.TempDir(), "ada", edit{change: hoards})}
	class := mark(t, lab.Part, submissions)
	require.ErrorContains(t, class.Unmarked, "ada: chaos/1: the score is not final")
	m := class.Marks[0]
	require.Regexp(t, `^ada +93 / 100  not final  same as the published solution`, m.Summary())

	var table, gradescope strings.Builder
	require.NoError(t, class.WriteCSV(&table))
	require.Regexp(t, `ada,part2,93,100,not final,.*384 MB`, table.String())
	require.NoError(t, m.WriteGradescope(&gradescope))
	require.Regexp(t, `"score": 93,\s+"output": ".*not final.*384 MB`, gradescope.String())
	pages := t.TempDir()
	require.NoError(t, class.WriteHTML(pages))
	for page, text := range map[string]string{"index.html": "93 (not final)", "ada.html": "93 of 100 points, not final"} {
		html, err := os.ReadFile(filepath.Join(pages, page))
		require.NoError(t, err)
		require.Contains(t, string(html), text)
	}

	again, err := Run(t.Context(), Options{Part: lab.Part, Known: class.Marks, Report: func(_ Mark, fresh bool) error {
		assert.True(t, fresh)
		return nil
	}}, submissions)
	require.NoError(t, err)
	require.Error(t, again.Unmarked)
}
