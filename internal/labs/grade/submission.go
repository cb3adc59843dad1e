package grade

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"raftkv/internal/labs"
	"raftkv/internal/userfile"
)

// Submission is what one student has handed in.
type Submission struct {
	Login string // the name of the folder, or of the archive without its ending; see escaped
	Path  string

	// More are further files of the same student. Learning platforms put them side by side.
	More []string

	remark string // if it is a guess whose files these are
}

// litter matches the names of what file managers and editors leave in a folder. A name that begins
// with ". " does not match, because rosters give the first name "." to a student who has only one name.
var litter = regexp.MustCompile(`(?i)^(\.[^ ].*|__MACOSX|Thumbs\.db|desktop\.ini|~\$.*|#.*#|.*~|Icon\r)$`)

// isLitter reports whether a file or folder with this name is to be ignored. A final "~" marks a backup, unless it can
// be the second half of a character.
func isLitter(name string) bool {
	if rest, ok := strings.CutSuffix(name, "~"); ok && canBeSecondByte(name, len(rest)) {
		name = rest
	}
	return litter.MatchString(name)
}

// Find returns the submissions in a folder, in the order of their logins. Each entry of the
// folder belongs to one of them, also if it cannot be marked. Find leaves out only what file
// managers and editors have left there, the paths in skip, and the copies of outputs that [Book.Write] has made.
func Find(dir string, skip ...string) ([]Submission, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	var found []Submission
	groups := map[upload][]string{}
	for _, e := range entries {
		file := filepath.Join(dir, e.Name())
		x, exported := parseUpload(e.Name())
		// A student whose only upload is an editor's backup file still gets a row.
		if isLitter(cmp.Or(x.login, e.Name())) || slices.ContainsFunc(skip, func(other string) bool { return userfile.Same(file, other) }) {
			continue
		}
		if isCopyOfOutput(e, skip) {
			continue
		}
		if exported {
			group := upload{platform: x.platform, login: x.login}
			groups[group] = append(groups[group], file)
		} else {
			found = append(found, alone(file))
		}
	}
	doubtful, fromCanvas := doubtfulGroups(groups)
	for group := range groups {
		if group.platform == brightspace { // its list of the submissions
			found = slices.DeleteFunc(found, func(s Submission) bool { return s.Login == "index.html" })
			break
		}
	}
	for group, files := range groups {
		if !doubtful[group] || fromCanvas {
			s := Submission{Login: group.login, Path: files[0], More: files[1:]}
			if doubtful[group] {
				s.remark = "a guess: the names that begin with " + group.login + " belong to one student"
			}
			found = append(found, s)
			continue
		}
		for _, file := range files {
			s := alone(file)
			s.remark = "a guess: the names that begin with " + group.login + " belong to different students"
			found = append(found, s)
		}
	}
	count := map[string]int{"": 1} // a table's totals and notes have an empty login
	for _, s := range found {
		count[rowKey(s.Login)]++ // a table does not tell "ada" from "ada "
	}
	for i, s := range found {
		if count[rowKey(s.Login)] > 1 { // such as ada and ada.zip
			name := filepath.Base(s.Path)
			if name != strings.TrimSpace(name) {
				name = "(" + name + ")"
			}
			found[i].Login = name
		}
		found[i].Login = escaped(found[i].Login)
	}
	slices.SortFunc(found, func(a, b Submission) int { return strings.Compare(a.Login, b.Login) })
	return found, nil
}

func alone(file string) Submission {
	if info, err := os.Stat(file); err == nil && info.IsDir() {
		return Submission{Login: filepath.Base(file), Path: file}
	}
	return Submission{Login: stem(filepath.Base(file)), Path: file}
}

// doubtfulGroups returns the groups of files that are named as Canvas names one student's uploads, but
// that could also be the work of several students. fromCanvas reports whether the folder as a whole
// is an export of Canvas: a name says LATE, or the clear groups outnumber the doubtful files.
func doubtfulGroups(groups map[upload][]string) (doubtful map[upload]bool, fromCanvas bool) {
	doubtful = map[upload]bool{}
	clearGroups, doubtfulFiles := 0, 0
	for group, files := range groups {
		if group.platform != canvas {
			continue
		}
		if doubtful[group] = !oneStudent(files); doubtful[group] {
			doubtfulFiles += len(files)
		} else {
			clearGroups++
		}
		fromCanvas = fromCanvas || slices.ContainsFunc(files, func(file string) bool { return strings.Contains(filepath.Base(file), "_LATE_") })
	}
	return doubtful, fromCanvas || clearGroups > doubtfulFiles
}

// oneStudent reports whether files with names like those of Canvas belong to one student.
// cs_101_2001_ada.zip and cs_101_2002_bob.zip are not. Two archives or folders with sources are
// one student's only if one is the same upload, or has the suffix of a repeated one.
func oneStudent(files []string) bool {
	var seen []upload
	for _, file := range files {
		if len(files) == 1 || goEnding.MatchString(file) || len(Submission{Path: file}.unpack().sources) == 0 {
			continue
		}
		e, _ := parseUpload(filepath.Base(file))
		for _, other := range seen {
			if e.number != other.number && !e.repeats(other) && !other.repeats(e) {
				return false
			}
		}
		seen = append(seen, e)
	}
	return true
}

// Is reports whether a name stands for this student: the login, or the name of an upload.
func (s Submission) Is(name string) bool {
	return escaped(name) == s.Login || escaped(formerLogin(name)) == s.Login
}

// stem returns a name without the ending of an archive.
func stem(name string) string {
	return archiveEnding.ReplaceAllString(otherEnding.ReplaceAllString(name, ""), "")
}

func refusef(format string, args ...any) error {
	return labs.ProblemError(fmt.Sprintf(format, args...))
}
