package internal

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/internal/bugs"
)

// The solution of a lab's extra step is not in the part's code, so the chapter prints it as patches. Typed in as
// printed, they must give exactly the files of a correct variant, which the lab's tests compile and check.
func TestChaptersShowTheExtraSteps(t *testing.T) {
	lease, transfer := printedPatches(t, "09-reads.md"), printedPatches(t, "11-leadership-transfer.md")
	require.Len(t, lease, 1)
	require.Len(t, transfer, 5)
	leaseInPart8 := strings.ReplaceAll(lease[0], "part7-reads/", "part8-membership/")
	for variant, patches := range map[string][]string{
		"part7/variants/lease.txt":               lease,
		"part8/variants/transfer.txt":            transfer[:4],
		"part8/variants/transfer-with-lease.txt": slices.Concat(transfer[:4], []string{leaseInPart8}, transfer[4:]),
	} {
		_, tested, _ := strings.Cut(read(t, filepath.Join("labs", variant)), "\n--- ")
		require.Equal(t, applied(t, "--- "+tested), applied(t, strings.Join(patches, "")), variant)
	}
}

func printedPatches(t *testing.T, chapter string) (patches []string) {
	text := read(t, filepath.Join("../docs/chapters", chapter))
	for _, m := range regexp.MustCompile("(?s)```diff\n(.*?)```").FindAllStringSubmatch(text, -1) {
		patches = append(patches, m[1])
	}
	return patches
}

// applied returns the files that a patch changes.
func applied(t *testing.T, patch string) bugs.Files {
	change, err := bugs.ParseChange(patch)
	require.NoError(t, err)
	files, err := change.Apply("..")
	require.NoError(t, err)
	return files
}
