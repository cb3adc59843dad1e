package book

import (
	"fmt"
	"html"
	"regexp"
	"unicode/utf8"
)

// These patterns match what goldmark writes.
var (
	table      = regexp.MustCompile(`(?s)<table>.*?</table>`)
	headerCell = regexp.MustCompile(`<th(?: [^>]*)?>(.*)</th>`)
	dataCell   = regexp.MustCompile(`<td([^>]*)>(.*)</td>`)
)

// phoneRow is the number of characters that fit into one line on a phone.
const phoneRow = 48

// layOutTable prepares a table for narrow screens. If its rows are too long for a phone, it gets the
// class "long". Then site.css puts the cells of a row below each other, each with its column's heading.
func layOutTable(markup string) string {
	headings := headerCell.FindAllStringSubmatch(markup, -1)
	if len(headings) == 0 {
		return markup // a table that the page has written in raw HTML
	}
	widths, cells := make([]int, len(headings)), 0
	markup = replace(markup, dataCell, func(m []string) string {
		column := cells % len(headings)
		cells++
		widths[column] = max(widths[column], utf8.RuneCountInString(plain(m[2])))
		return fmt.Sprintf(`<td%s data-heading="%s">%s</td>`, m[1], html.EscapeString(plain(headings[column][1])), m[2])
	})
	class, row := "table", 0
	for _, width := range widths {
		row += width
	}
	if row > phoneRow {
		class += " long"
	}
	return fmt.Sprintf(`<div class="%s" tabindex="0">%s</div>`, class, markup)
}
