package book

import (
	"encoding/json"
	"regexp"
	"strings"
)

// searchEntry is one section of a page, in the form in which files/search.js reads it.
type searchEntry struct {
	Page, Title, Address string
	Kind                 string   // "chapter", "manual" for any other page in the table of contents, or "other"
	IsTop                bool     `json:",omitzero"` // whether the section's heading is the title of the page
	Text                 string   // the prose: a line for each paragraph, item or row of a table
	Code                 string   `json:",omitzero"`
	Terms                []string `json:",omitzero"` // the words in bold, which is how a page marks a term that it defines
}

var (
	codeBlock = regexp.MustCompile(`(?s)<pre>.*?</pre>`)
	blockEnd  = regexp.MustCompile(`</(?:p|li|tr|summary)>`)
	nextCell  = regexp.MustCompile(`</t[dh]>\s*<t[dh][^>]*>`)
	summary   = regexp.MustCompile(`<summary>(?:Answer|Solution)</summary>`)
	bold      = regexp.MustCompile(`(?s)<strong>(.*?)</strong>`)
)

// index returns the search index as JSON, with an entry for each section of each Markdown page. The
// pages in the table of contents come first, in their order, because the search shows the earlier of
// two equally good hits first.
func (b *Book) index() []byte {
	var entries []searchEntry
	done := map[*document]bool{}
	add := func(documents []*document, kind string) {
		for _, d := range documents {
			if !done[d] {
				entries = append(entries, d.searchEntries(kind)...)
			}
			done[d] = true
		}
	}
	for _, g := range b.groups {
		if g.Title == bookTitle {
			add(g.Pages, "chapter")
		} else {
			add(g.Pages, "manual")
		}
	}
	add(b.texts(), "other")
	data, err := json.Marshal(entries)
	b.recordError(err)
	return data
}

func (d *document) searchEntries(kind string) (entries []searchEntry) {
	for i, s := range d.Sections {
		prose := summary.ReplaceAllString(codeBlock.ReplaceAllString(s.markup, " "), " ")
		e := searchEntry{
			Page: d.Title, Title: s.Title, Address: d.Address + "#" + s.Name, Kind: kind, IsTop: i == 0,
			Text: lines(prose), Code: plain(strings.Join(codeBlock.FindAllString(s.markup, -1), " ")),
		}
		for _, m := range bold.FindAllStringSubmatch(prose, -1) {
			e.Terms = append(e.Terms, plain(m[1]))
		}
		entries = append(entries, e)
	}
	return entries
}

// lines returns prose without its markup, with one line for each block.
func lines(markup string) string {
	var all []string
	for _, block := range blockEnd.Split(nextCell.ReplaceAllString(markup, " · "), -1) {
		if line := strings.Trim(plain(block), " ·"); line != "" {
			all = append(all, line)
		}
	}
	return strings.Join(all, "\n")
}
