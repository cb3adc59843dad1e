package internal

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"raftkv/internal/changelog"
)

const changelogPage = "../CHANGELOG.md"

// frozenPage is part of the test data that pin a released format, so it must not change.
const frozenPage = "../kvservice/store/testdata/88035eb/README.md"

func finishedReleases(t *testing.T) []changelog.Release {
	releases, err := changelog.Releases(changelogPage)
	require.NoError(t, err)
	return releases
}

// The compatibility tests cover the releases in the changelog's table, so the table and the fixtures must agree.
func TestEveryReleaseIsGuarded(t *testing.T) {
	releases := finishedReleases(t)
	reportMissing := func(release changelog.Release, what string) {
		t.Errorf("release %s lacks %s; run: make guard COMMIT=%s", release.Number, what, release.Commit)
	}
	unlisted, err := fs.Glob(os.DirFS("."), "olddata/testdata/data-*.tar.gz")
	require.NoError(t, err)
	for _, release := range releases {
		fixture := "olddata/testdata/data-" + release.Commit + ".tar.gz"
		if i := slices.Index(unlisted, fixture); i >= 0 {
			unlisted = slices.Delete(unlisted, i, i+1)
		} else {
			reportMissing(release, "internal/"+fixture)
		}
	}
	assert.Empty(t, unlisted, "no test opens these fixtures, because the table in CHANGELOG.md lacks their commits")
	assert.FileExists(t, "labs/testdata/solved-"+releases[0].Commit+".zip")
	handedOut := read(t, "labs/released.txt")
	for _, release := range releases {
		if !strings.Contains(handedOut, "# "+release.Commit) {
			reportMissing(release, "its lines in internal/labs/released.txt")
		}
	}
}

// A reader can tell which of two release numbers is newer, but not which of two commits. So pages
// name releases by number, and only the changelog's table has their commits.
func TestPagesCallReleasesByNumber(t *testing.T) {
	releases := finishedReleases(t)
	require.GreaterOrEqual(t, len(releases), 3, "rows in the table of %s", changelogPage)
	require.NoError(t, walkProject(t, func(page string, _ fs.DirEntry, err error) error {
		if ext := filepath.Ext(page); err != nil || ext != ".md" && ext != ".html" {
			return err
		}
		if page == filepath.FromSlash(frozenPage) {
			return nil
		}
		text := read(t, page)
		for _, release := range releases {
			if page == filepath.FromSlash(changelogPage) {
				text = strings.Replace(text, "`"+release.Commit+"`", "", 1) // its row in the table
			}
			if !strings.Contains(text, release.Commit) { // much faster than the pattern
				continue
			}
			// After a slash or a hyphen, the commit is part of a file's name.
			named := regexp.MustCompile(`(?m)^(.*[^/\n-])?` + release.Commit + `.*`)
			assert.Empty(t, named.FindAllString(text, -1), "%s: write %s in place of the commit", page, release.Number)
		}
		return nil
	}))
}
