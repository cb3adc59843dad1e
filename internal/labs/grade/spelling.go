package grade

// A spreadsheet changes some logins when it saves a table: it turns 007 into 7, mar1 into 1-Mar, or Müller into
// MÃ¼ller. This file says what survives of a login, so that its row can be found again.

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
	garbled    = regexp.MustCompile(`[?\x{FFFD}\x{80}-\x{B6}\x{B8}-\x{BF}]|[ÃÄÅÐÑ][^ -~]`) // real names can have U+00B7, the middle dot
	digits     = regexp.MustCompile(`\d+`)
	century    = regexp.MustCompile(`^(?:19|20)(\d\d)$`)
)

// spreadsheetCanChange reports whether a spreadsheet could change a login when it saves the table, for
// example by reading the login as a number or a date.
func spreadsheetCanChange(login string) bool {
	return !word.MatchString(login) || date.MatchString(login) || truth.MatchString(login)
}

var typography = strings.NewReplacer("\u00a0", " ", "\u202f", " ", "\u200b", "", "’", "'")

// plainCell returns the text of a cell without the markers that make a spreadsheet treat it as text: a
// leading apostrophe, or ="...". It also normalises spaces and Unicode.
func plainCell(text string) string {
	text = strings.TrimSpace(typography.Replace(text))
	if inner, ok := strings.CutPrefix(text, `="`); ok {
		text = strings.TrimSuffix(inner, `"`)
	}
	return norm.NFC.String(strings.TrimPrefix(text, "'"))
}

// spelling is what a login has in common with a cell that it has become. A cell fits a login if one of the cell's
// readings is among the login's spellings.
type spelling struct{ kind, text string }

// spreadsheetDigits is how many digits of a number a spreadsheet keeps.
const spreadsheetDigits = 15

func spellingsOf(login string) []spelling {
	plain := plainCell(login)
	all := []spelling{{"text", plain}, {"text", plainCell(cell(login))}, {"text", plainCell(loginCell(login))}}
	switch {
	case truth.MatchString(plain):
		return append(all, spelling{"truth", strings.ToLower(plain)})
	case number.MatchString(plain):
		for decimals := range spreadsheetDigits {
			all = append(all, rounded(plain, decimals))
		}
		if whole := strings.TrimLeft(plain, "0"); len(whole) > spreadsheetDigits {
			all = append(all, exactly(whole[:spreadsheetDigits]+strings.Repeat("0", len(whole)-spreadsheetDigits)))
		}
		return append(all, exactly(plain))
	case date.MatchString(plain):
		return append(all, spelling{"date", strings.Join(dateParts(plain), " ")})
	case notASCII.MatchString(plain):
		return append(all, spelling{"garbled", notASCII.ReplaceAllString(plain, "")})
	}
	return all
}

// literalReadingsOf returns the readings of a cell that no spreadsheet has changed.
func literalReadingsOf(text string) []spelling {
	var all []spelling
	for _, login := range []string{text, formerLogin(text)} {
		if plain := plainCell(login); plain != "" {
			all = append(all, spelling{"text", plain})
		}
	}
	return all
}

func readingsOf(text string) []spelling {
	all := literalReadingsOf(text)
	text = plainCell(text)
	if truth.MatchString(text) {
		all = append(all, spelling{"truth", strings.ToLower(text)})
	}
	if n, ok := numberIn(text); ok {
		all = append(all, n)
	}
	if date.MatchString(text) { // a spreadsheet adds the day or the year that a login lacks
		parts := dateParts(text)
		all = append(all, spelling{"date", strings.Join(parts, " ")})
		for i := range parts {
			all = append(all, spelling{"date", strings.Join(slices.Concat(parts[:i], parts[i+1:]), " ")})
		}
	}
	if garbled.MatchString(text) {
		all = append(all, spelling{"garbled", notASCII.ReplaceAllString(text, "")})
	}
	return all
}

// numberIn reads a number as a spreadsheet can display it: with thousands separators or a decimal comma, or rounded in
// scientific notation.
func numberIn(text string) (spelling, bool) {
	if m := thousands.FindStringSubmatch(text); m != nil {
		text = strings.Join(digits.FindAllString(m[1], -1), "")
	}
	text = strings.Replace(text, ",", ".", 1)
	if m := scientific.FindStringSubmatch(text); m != nil {
		return rounded(text, len(m[1])), true
	}
	return exactly(text), number.MatchString(text)
}

func exactly(number string) spelling {
	if digits.FindString(number) == number { // a float64 would lose the last digits of a long student number
		return spelling{"number", strings.TrimLeft(number, "0")}
	}
	value, _ := strconv.ParseFloat(number, 64)
	return spelling{"number", strings.TrimLeft(strconv.FormatFloat(value, 'f', -1, 64), "0")}
}

func rounded(number string, decimals int) spelling {
	value, _ := strconv.ParseFloat(number, 64)
	return spelling{"rounded", strconv.FormatFloat(value, 'e', decimals, 64)}
}

// dateParts returns the day, month and year that a text has, as sorted numbers. A year loses its century.
func dateParts(text string) (parts []string) {
	for i, name := range strings.Fields("jan feb mar apr may jun jul aug sep oct nov dec") {
		if strings.Contains(strings.ToLower(text), name) {
			parts = append(parts, strconv.Itoa(i+1))
		}
	}
	for _, n := range digits.FindAllString(text, -1) {
		parts = append(parts, strings.TrimLeft(century.ReplaceAllString(n, "$1"), "0"))
	}
	slices.Sort(parts)
	return parts
}
