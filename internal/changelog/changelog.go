// Package changelog reads the table of releases in CHANGELOG.md, which is the project's only list of them.
// The compatibility tests call [Releases] to learn what they must cover. Scripts use .ci/releases instead.
package changelog

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
)

// Release is a finished release.
type Release struct {
	Number string // such as "0.2"
	Commit string // abbreviated, as in the names of the release's fixtures
}

// Releases returns the finished releases in a changelog file, newest first. It leaves out "the newest", which has
// no commit yet. A malformed row or an empty list is an error, so that a typo cannot switch a test off.
func Releases(file string) ([]Release, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	releases, err := parse(string(text))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return releases, nil
}

var (
	tableHeader = regexp.MustCompile(`(?m)^\| *release *\| *commit *\|\s*\n[-|: ]+\r?\n`)
	newestRow   = regexp.MustCompile(`^\| *[\d.]+ *\| *the newest *\|$`)
	finishedRow = regexp.MustCompile("^\\| *([\\d.]+) *\\| *`([0-9a-f]{7,})` *\\|$")
)

func parse(text string) ([]Release, error) {
	var releases []Release
	for i, row := range tableRows(text) {
		if i == 0 && newestRow.MatchString(row) {
			continue
		}
		cells := finishedRow.FindStringSubmatch(row)
		if cells == nil {
			return nil, fmt.Errorf("the row %q needs a release number and a commit, as in \"| 1.2 | `1a2b3c4` |\"", row)
		}
		number, commit := cells[1], cells[2]
		if slices.ContainsFunc(releases, func(r Release) bool { return r.Number == number || r.Commit == commit }) {
			return nil, fmt.Errorf("the row %q has the same number or commit as a row above it", row)
		}
		releases = append(releases, Release{Number: number, Commit: commit})
	}
	if len(releases) == 0 {
		return nil, errors.New(`no finished release is listed under the header "| release | commit |"`)
	}
	return releases, nil
}

// tableRows returns the lines between the table's header and the next blank line.
func tableRows(text string) (rows []string) {
	header := tableHeader.FindStringIndex(text)
	if header == nil {
		return nil
	}
	for line := range strings.Lines(text[header[1]:]) {
		row := strings.TrimSpace(line)
		if row == "" {
			break
		}
		rows = append(rows, row)
	}
	return rows
}
