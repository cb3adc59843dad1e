package book

import (
	"encoding/json"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
)

// group is a part of the table of contents. Previous and Next stay inside a group.
type group struct {
	Title string
	Pages []*document
}

var headingOrLink = regexp.MustCompile(`(?m)^## (.+)$|\]\(([^):#\s]+\.md)\)`)

// contents returns the book, which is README.md and the chapters in the order of their file names.
// Then come the other pages, grouped as in docs/README.md.
func (b *Book) contents() []group {
	groups := []group{{Title: "The book"}}
	listed := map[*document]bool{nil: true}
	list := func(name string) {
		if d := b.add(name); !listed[d] {
			listed[d] = true
			groups[len(groups)-1].Pages = append(groups[len(groups)-1].Pages, d)
		}
	}
	list("README.md")
	chapters, err := fs.Glob(b.repository, "docs/chapters/*.md")
	b.note(err)
	for _, name := range chapters {
		list(name)
	}
	overview, err := fs.ReadFile(b.repository, "docs/README.md")
	b.note(err)
	groups = append(groups, group{Title: "The manual"})
	for _, m := range headingOrLink.FindAllStringSubmatch(string(overview), -1) {
		if m[1] != "" {
			groups = append(groups, group{Title: strings.TrimSpace(m[1])})
		} else {
			list(path.Join("docs", m[2]))
		}
	}
	return slices.DeleteFunc(groups, func(g group) bool { return len(g.Pages) == 0 })
}

// index returns what site.js searches: each section of each text, those of the contents first.
func (b *Book) index(groups []group) []byte {
	type entry struct {
		Page, Title, Address, Text string
		Listed                     bool // in the contents
	}
	var entries []entry
	done := map[*document]bool{}
	add := func(documents []*document, listed bool) {
		for _, d := range documents {
			for _, s := range d.Sections {
				if !done[d] {
					entries = append(entries, entry{d.Title, s.Title, d.Address + "#" + s.Name, s.text, listed})
				}
			}
			done[d] = true
		}
	}
	for _, g := range groups {
		add(g.Pages, true)
	}
	add(b.texts(), false)
	data, err := json.Marshal(entries)
	b.note(err)
	return data
}
