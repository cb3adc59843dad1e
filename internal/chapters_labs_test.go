package internal

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// The solution of a lab's extra step is not in the part's code, so the chapter cannot quote it from
// there. The lines that the chapter shows must be those of the patch that the lab's tests run.
func TestChaptersShowTheExtraSteps(t *testing.T) {
	patch := regexp.MustCompile("(?s)```diff\n(.*?)```")
	for chapter, variants := range map[string]struct{ whole, partly string }{
		"09-reads.md":               {whole: "part7/variants/lease.txt"},
		"11-leadership-transfer.md": {"part8/variants/transfer.txt", "part8/variants/transfer-with-lease.txt"},
	} {
		var shown []string
		for _, m := range patch.FindAllStringSubmatch(read(t, filepath.Join("../docs/chapters", chapter)), -1) {
			shown = append(shown, changedLines(m[1])...)
		}
		tested := changedLines(read(t, filepath.Join("labs", variants.whole)))
		require.NotEmpty(t, tested)
		require.Subset(t, shown, tested, "%s must show all of %s", chapter, variants.whole)
		if variants.partly != "" {
			tested = append(tested, changedLines(read(t, filepath.Join("labs", variants.partly)))...)
		}
		require.Subset(t, tested, shown, "%s shows a line that no test runs", chapter)
	}
}

// changedLines returns the lines that a patch adds or removes, without empty lines and imports.
func changedLines(patch string) (lines []string) {
	boring := regexp.MustCompile(`^(--- .*|[+-]\s*((import )?"\w+")?)$`)
	for line := range strings.SplitSeq(patch, "\n") {
		if (strings.HasPrefix(line, "+") || strings.HasPrefix(line, "-")) && !boring.MatchString(line) {
			lines = append(lines, line)
		}
	}
	return lines
}
