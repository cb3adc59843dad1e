package grade

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/text/unicode/norm"
)

// monthNames lists the names of each month in English, French, Spanish, Portuguese, Italian, German,
// Dutch and the Scandinavian languages.
var monthNames = [12]string{
	"january janvier enero janeiro gennaio januar jänner januari",
	"february février febrero fevereiro febbraio februar februari",
	"march mars marzo março märz mrz maart mrt marts",
	"april avril abril aprile",
	"may mai mayo maio maggio mei maj",
	"june juin junio junho giugno juni",
	"july juillet julio julho luglio juli",
	"august août agosto augustus augusti",
	"september septembre septiembre setembro settembre",
	"october octobre octubre outubro ottobre oktober",
	"november novembre noviembre novembro",
	"december décembre diciembre dezembro dicembre dezember desember",
}

const (
	gap = `[^\pL\d]*` // spaces and punctuation
	am  = `a\.? ?m|上午|午前|오전`
	pm  = `p\.? ?m|下午|午後|오후`
)

var (
	yearFirst = regexp.MustCompile(`^(\d{4})\D{1,2}(\d\d?)\D{1,2}(\d\d?)[日일]?(.*)$`)
	yearLast  = regexp.MustCompile(`^(.*?)(\d{4})(.*)$`)
	letters   = regexp.MustCompile(`\pL{3,}`)

	// timeOfDay matches "959 am", "23_30" or "à 9 h 59". A file name cannot contain a colon, so the
	// platform drops or replaces it. An unknown word does not match, because it could mean "p.m.".
	timeOfDay = regexp.MustCompile(`^` + gap + `(?:at|à|às|a las?|um|om|kl|` + am + `|` + pm + `)?` + gap +
		`(\d\d?)` + gap + `h?` + gap + `(\d\d)(?:\D?(\d\d))?` + gap + `(?:h|uhr|` + am + `|` + pm + `)?` + gap + `(?:\(\d+\))?$`)
	morning, afternoon = regexp.MustCompile(am), regexp.MustCompile(pm)
)

// parseDate reads a date and a time in the format of the teacher's locale, such as "Dec 1, 2026 959 AM"
// or "1 décembre 2026 0959". dayFirst says how to read a date such as 01-12-2026.
func parseDate(text string, dayFirst bool) (t time.Time, ok bool) {
	text = strings.ToLower(norm.NFKC.String(text)) // this also turns no-break spaces into spaces
	var year, month, day int
	var rest string
	if m := yearFirst.FindStringSubmatch(text); m != nil {
		year, month, day, rest = atoi(m[1]), atoi(m[2]), atoi(m[3]), m[4]
	} else if m := yearLast.FindStringSubmatch(text); m != nil {
		year, rest = atoi(m[2]), m[3]
		switch numbers := digits.FindAllString(m[1], -1); {
		case len(numbers) == 1:
			month, day = namedMonth(m[1]), atoi(numbers[0])
		case len(numbers) == 2 && (dayFirst || strings.Contains(m[1], ".")): // 1.12.2026 always has the day first
			month, day = atoi(numbers[1]), atoi(numbers[0])
		case len(numbers) == 2:
			month, day = atoi(numbers[0]), atoi(numbers[1])
		}
	}
	clock := timeOfDay.FindStringSubmatch(rest)
	if clock == nil {
		return t, false
	}
	hour := atoi(clock[1])
	if afternoon.MatchString(rest) {
		hour = hour%12 + 12
	} else if morning.MatchString(rest) {
		hour %= 12
	}
	t = time.Date(year, time.Month(month), day, hour, atoi(clock[2]), atoi(clock[3]), 0, time.UTC)
	return t, int(t.Month()) == month && t.Day() == day // time.Date accepts values that are out of range
}

// namedMonth returns the number of the month whose name or abbreviation is in text, or 0. The last such
// word counts, because a weekday can come first, and "mar." is also Tuesday in French.
func namedMonth(text string) (month int) {
	for _, word := range letters.FindAllString(text, -1) {
		for i, names := range monthNames {
			if slices.ContainsFunc(strings.Fields(names), func(name string) bool { return strings.HasPrefix(name, word) }) {
				month = i + 1
			}
		}
	}
	return month
}

// atoi returns the value of a few digits, or 0 for an empty string.
func atoi(text string) int {
	n, _ := strconv.Atoi(text)
	return n
}
