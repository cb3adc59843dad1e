package grade

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/text/unicode/norm"
)

const month = `(?:jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]*`

var (
	word       = regexp.MustCompile(`^[A-Za-z][\w.@ -]*$`)
	date       = regexp.MustCompile(`(?i)^(?:\d+[-/. ]*` + month + `(?:[-/. ]+\d+)?|` + month + `[-/. ]*\d+|\d{1,4}(?:[-/]\d{1,4}){1,2}|\d\d?\.\d\d?\.\d*)$`)
	truth      = regexp.MustCompile(`(?i)^(true|false)$`)
	number     = regexp.MustCompile(`^[-+]?\d+(?:\.\d+)?(?:[eE][-+]?\d+)?$`)
	thousands  = regexp.MustCompile(`^(\d{1,3}(?:[,.' ]\d{3})+)(?:[.,]0{1,2})?$`)
	scientific = regexp.MustCompile(`^\d(?:\.(\d+))?[eE]\+?\d+$`)
	notASCII   = regexp.MustCompile(`[^ -~]|\?`)
	garbled    = regexp.MustCompile(`[?\x{FFFD}\x{80}-\x{BF}]|[ÃÄÅÐÑ][^ -~]`)
)

// spreadsheetCanChange reports whether a spreadsheet could change a login when it saves the table, for
// example by reading the login as a number or a date.
func spreadsheetCanChange(login string) bool {
	return !word.MatchString(login) || date.MatchString(login) || truth.MatchString(login)
}

// plainCell returns the text of a cell without the markers that make a spreadsheet treat it as text: a
// leading apostrophe, or ="...". It also normalises spaces and Unicode.
func plainCell(text string) string {
	text = strings.TrimSpace(strings.NewReplacer("\u00a0", " ", "\u202f", " ", "\u200b", "", "’", "'").Replace(text))
	if inner, ok := strings.CutPrefix(text, `="`); ok {
		text = strings.TrimSuffix(inner, `"`)
	}
	return norm.NFC.String(strings.TrimPrefix(text, "'"))
}

// canBecome reports whether a spreadsheet could have turned login into text, as it turns 007 into 7,
// mar1 into 1-Mar, or Müller into MÃ¼ller.
func canBecome(login, text string) bool {
	guarded := plainCell(cell(login))
	login, text = plainCell(login), plainCell(text)
	switch {
	case text == login, text == guarded:
		return true
	case truth.MatchString(login):
		return strings.EqualFold(login, text)
	case number.MatchString(login):
		return sameNumber(login, text)
	case date.MatchString(login):
		return date.MatchString(text) && sameDate(login, text)
	}
	return notASCII.MatchString(login) && garbled.MatchString(text) && notASCII.ReplaceAllString(login, "") == notASCII.ReplaceAllString(text, "")
}

var digits = regexp.MustCompile(`\d+`)

// sameDate reports whether text contains every part (day, month, year) that login has, in any order.
func sameDate(login, text string) bool {
	left := dateParts(text)
	for _, part := range dateParts(login) {
		i := slices.Index(left, part)
		if i < 0 {
			return false
		}
		left = slices.Delete(left, i, i+1)
	}
	return true
}

// dateParts returns the day, month and year that a text has, as numbers below 100.
func dateParts(text string) (parts []string) {
	for i, name := range strings.Fields("jan feb mar apr may jun jul aug sep oct nov dec") {
		if strings.Contains(strings.ToLower(text), name) {
			parts = append(parts, strconv.Itoa(i+1))
		}
	}
	for _, n := range digits.FindAllString(text, -1) {
		parts = append(parts, strings.TrimLeft(n[max(0, len(n)-2):], "0"))
	}
	return parts
}

// sameNumber reports whether text is the number login as a spreadsheet can display it: with thousands
// separators, or rounded in scientific notation.
func sameNumber(login, text string) bool {
	if m := thousands.FindStringSubmatch(text); m != nil {
		text = strings.Join(digits.FindAllString(m[1], -1), "")
	}
	text = strings.Replace(text, ",", ".", 1)
	a, errA := strconv.ParseFloat(login, 64)
	b, errB := strconv.ParseFloat(text, 64)
	if errA != nil || errB != nil {
		return false
	}
	if m := scientific.FindStringSubmatch(text); m != nil {
		return strconv.FormatFloat(a, 'e', len(m[1]), 64) == strconv.FormatFloat(b, 'e', len(m[1]), 64)
	}
	if whole := strings.TrimLeft(login, "0"); len(whole) > 15 { // a spreadsheet keeps 15 digits
		return text == whole || text == whole[:15]+strings.Repeat("0", len(whole)-15)
	}
	return a == b
}

// matchLogins matches logins with the names that they had in an earlier table. It matches a login and a
// name only if neither fits anything else. The result loginOf maps each matched name to its login. The
// result unsure maps each login with an ambiguous match to the names that fit it.
func matchLogins(logins, names []string, fits func(login, name string) bool) (loginOf map[string]string, unsure map[string][]string) {
	loginOf, unsure = map[string]string{}, map[string][]string{}
	claims := map[string]int{}
	for _, login := range logins {
		for _, name := range names {
			if fits(login, name) {
				unsure[login] = append(unsure[login], name)
				claims[name]++
			}
		}
	}
	for login, fitting := range unsure {
		if len(fitting) == 1 && claims[fitting[0]] == 1 {
			loginOf[fitting[0]] = login
			delete(unsure, login)
		}
	}
	return loginOf, unsure
}

// without returns the names that are not among the others.
func without(names, others []string) []string {
	isOther := map[string]bool{}
	for _, name := range others {
		isOther[name] = true
	}
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return isOther[name] })
}

func loginsOf(marks []Mark) (logins []string) {
	for _, m := range marks {
		logins = append(logins, m.Login)
	}
	return logins
}
