package grade

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"raftkv/internal/labs"
)

// Submission is what one student has handed in.
type Submission struct {
	Login string // the name of the folder, or of the archive without its ending
	Path  string

	// More are further files of the same student. Learning platforms put them side by side.
	More []string
}

// platformName matches the beginning of the names that learning platforms give to all files of
// one student: Moodle, Blackboard, and Canvas.
var platformName = regexp.MustCompile(`^(.+_\d+)_assignsubmission_|^(.+_attempt_\d{4}(?:-\d\d){5})|^([^_]+(?:_(?i:late))?_\d{3,})_\d{3,}_`)

// litter matches the names of what file managers and editors leave in a folder.
var litter = regexp.MustCompile(`(?i)^(\..*|__MACOSX|Thumbs\.db|desktop\.ini|~\$.*|#.*#|.*~|Icon\r)$`)

// Find returns the submissions in a folder, in the order of their logins. Each entry of the
// folder belongs to one of them, also if it cannot be marked. Find leaves out only what file
// managers and editors have left there, and the paths in skip.
func Find(dir string, skip ...string) ([]Submission, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	var found []Submission
	groups := map[string][]string{}
	for _, e := range entries {
		file := filepath.Join(dir, e.Name())
		if litter.MatchString(e.Name()) || slices.ContainsFunc(skip, func(other string) bool { return sameFile(file, other) }) {
			continue
		}
		if info, err := os.Stat(file); err == nil && info.IsDir() {
			found = append(found, Submission{Login: e.Name(), Path: file})
		} else if m := platformName.FindStringSubmatch(e.Name()); m != nil {
			login := strings.Join(m[1:], "")
			groups[login] = append(groups[login], file)
		} else {
			found = append(found, Submission{Login: stem(e.Name()), Path: file})
		}
	}
	for login, files := range groups {
		archives := slices.DeleteFunc(slices.Clone(files), func(file string) bool { return !archiveEnding.MatchString(file) })
		if len(archives) == 1 {
			login = stem(filepath.Base(archives[0]))
		}
		found = append(found, Submission{Login: login, Path: files[0], More: files[1:]})
	}
	count := map[string]int{}
	for _, s := range found {
		count[s.Login]++
	}
	for i, s := range found {
		if count[s.Login] > 1 { // such as ada and ada.zip
			found[i].Login = filepath.Base(s.Path)
		}
	}
	slices.SortFunc(found, func(a, b Submission) int { return strings.Compare(a.Login, b.Login) })
	return found, nil
}

// stem returns a name without the ending of an archive.
func stem(name string) string { return archiveEnding.ReplaceAllString(name, "") }

func sameFile(a, b string) bool {
	first, errFirst := os.Stat(a)
	second, errSecond := os.Stat(b)
	return errFirst == nil && errSecond == nil && os.SameFile(first, second)
}

func refusef(format string, args ...any) error {
	return labs.ProblemError(fmt.Sprintf(format, args...))
}
