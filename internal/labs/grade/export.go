package grade

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// upload is the information in a name that a learning platform has given to a file or folder.
type upload struct {
	platform string
	login    string // identifies the student or team, and is the same in every export
	own      string // the file name that the student chose; can be ""
	late     bool   // the platform marks the upload as late; only Canvas does this

	// The fields number and date tell a student's uploads apart. A name has at most one of the two.
	number int64  // Canvas numbers all uploads in ascending order
	date   string // as the platform wrote it
}

const (
	canvas      = "Canvas"
	brightspace = "Brightspace"
)

var (
	// moodleName matches "Name_7_assignsubmission_file", which is a folder's name or a prefix of each
	// file's name. The name of Moodle's default team has no number.
	moodleName = regexp.MustCompile(`^(.+?)_assignsubmission_(?:[a-z]+_?)?(.*)$`)
	// blackboardName matches "Title_login_attempt_2026-12-01-10-00-00_file", and the name of the receipt
	// that Blackboard adds, which ends in .txt. It also accepts some translations of "attempt".
	blackboardName = regexp.MustCompile(`^(.+?)_(?i:attempt|poging|intento|tentativ[aeo]|versuch)_(\d{4}(?:-\d\d){5})_?(.*)$`)
	// brightspaceName matches "101-5001 - Name - Dec 1, 2026 959 AM", which is a folder's name or a prefix
	// of each file's name. More names can come before the date, such as the name of a team member. So
	// brightspaceDate finds the date: it is the first part between " - " that has a year and another
	// number.
	brightspaceName = regexp.MustCompile(`^(\d+-\d+ - .+?) - (.*\d{4}.*)$`)
	brightspaceDate = regexp.MustCompile(`\d{4}\D+\d|\d\D+\d{4}`)
	// canvasName matches "name_LATE_user_upload_file", where user and upload are numbers and LATE is
	// optional. With anonymous marking, an ID such as anon_aB3x9 replaces name and user.
	canvasName = regexp.MustCompile(`^(?:(LATE_)?(anon_[[:alnum:]]{5})|(.+?)(_(?i:late))?(_\d{3,}))_(?:(\d{3,})_(.*)|((?:text|link)\.html))$`)
	// canvasAgain matches the suffix that Canvas adds if a student uploads a file name again: a number,
	// or a UUID after many uploads.
	canvasAgain = regexp.MustCompile(`-(?:\d+|[[:xdigit:]]{8}(?:-[[:xdigit:]]{4}){3}-[[:xdigit:]]{12})(\.[[:alnum:].]+)?$`)
)

// parseUpload parses the name of a file or folder. ok is false if no platform writes such names.
func parseUpload(name string) (u upload, ok bool) {
	if m := moodleName.FindStringSubmatch(name); m != nil {
		return upload{platform: "Moodle", login: m[1], own: m[2]}, true
	}
	if m := blackboardName.FindStringSubmatch(name); m != nil {
		return upload{platform: "Blackboard", login: m[1], own: m[3], date: m[2]}, true
	}
	if m := brightspaceName.FindStringSubmatch(name); m != nil {
		parts := strings.Split(m[2], " - ")
		i := max(0, slices.IndexFunc(parts, brightspaceDate.MatchString))
		return upload{platform: brightspace, login: m[1], own: strings.Join(parts[i+1:], " - "), date: stem(parts[i])}, true
	}
	if m := canvasName.FindStringSubmatch(name); m != nil {
		number, _ := strconv.ParseInt(m[6], 10, 64) // 0 for a text or a link
		return upload{platform: canvas, login: m[2] + m[3] + m[5], own: m[7] + m[8], late: m[1]+m[4] != "", number: number}, true
	}
	return upload{}, false
}

// originalName returns the student's file name without the suffix that Canvas adds to a repeated upload.
func (u upload) originalName() string {
	if u.platform == canvas {
		return canvasAgain.ReplaceAllString(u.own, "$1")
	}
	return u.own
}

// repeats reports whether u can be a repeated upload of the file name of other. The name that the
// student chose can itself end like a suffix of Canvas: lab-2-1.zip repeats lab-2.zip.
func (u upload) repeats(other upload) bool {
	name := stem(u.originalName())
	return u.own != other.own && (name == stem(other.originalName()) || name == stem(other.own))
}

// orderUploads determines the order of one student's uploads, and stores it in source.when. It reports
// false, and stores nothing, if the order is unknown: a date cannot be read, or the order depends on
// whether a date such as 01-02-2026 has the day or the month first.
func orderUploads(sources []source) bool {
	var readings [][]int64 // the sources' times, once for each format (day or month first) that fits all dates
	for _, dayFirst := range []bool{true, false} {
		var times []int64
		for _, s := range sources {
			if s.upload.date == "" {
				times = append(times, s.upload.number)
			} else if t, ok := parseDate(s.upload.date, dayFirst); ok {
				times = append(times, t.Unix())
			}
		}
		if len(times) == len(sources) {
			readings = append(readings, times)
		}
	}
	if len(readings) == 0 { // the order does not matter if there is only one upload
		return !slices.ContainsFunc(sources, func(s source) bool { return s.upload.date != sources[0].upload.date })
	}
	if !slices.Equal(sortedIndexes(readings[0]), sortedIndexes(readings[len(readings)-1])) {
		return false
	}
	for i := range sources {
		sources[i].when = readings[0][i]
	}
	return true
}

// sortedIndexes returns the indexes of times, from the earliest time to the latest.
func sortedIndexes(times []int64) (indexes []int) {
	for i := range times {
		indexes = append(indexes, i)
	}
	slices.SortStableFunc(indexes, func(a, b int) int { return cmp.Compare(times[a], times[b]) })
	return indexes
}

var lateLogin = regexp.MustCompile(`_(?i:late)(_\d{3,})$`)

// formerLogin returns the login of the student who has an upload named old, or "". Tables that release 0.3
// wrote have such names as logins.
func formerLogin(old string) string {
	if u, ok := parseUpload(old); ok {
		return u.login
	}
	if name := strings.TrimSpace(old); lateLogin.MatchString(name) {
		return lateLogin.ReplaceAllString(name, "$1")
	}
	return ""
}
