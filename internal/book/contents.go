package book

import (
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
)

// group is a section of the table of contents. The links to the previous and the next page never
// leave a group.
type group struct {
	Title string
	Pages []*document
}

// The titles of the groups that have the chapters and the parts of the course.
const (
	bookTitle  = "The book"
	partsTitle = "The code, part by part"
)

var headingOrLink = regexp.MustCompile(`(?m)^## (.+)$|\]\(([^):#\s]+\.md)\)`)

// contents returns the groups of the table of contents. The first group has the chapters, in the
// order of their file names. Then come the parts, README.md, and the other pages, grouped as in
// docs/README.md.
func (b *Book) contents() []group {
	var groups []group
	listed := map[*document]bool{nil: true}
	list := func(name string) {
		if d := b.add(name); !listed[d] {
			listed[d] = true
			groups[len(groups)-1].Pages = append(groups[len(groups)-1].Pages, d)
		}
	}
	listAll := func(title, pattern string) {
		groups = append(groups, group{Title: title})
		names, err := fs.Glob(b.repository, pattern)
		b.recordError(err)
		for _, name := range names {
			list(name)
		}
	}
	listAll(bookTitle, "docs/chapters/[0-9][0-9]*.md")
	listAll(partsTitle, "part[0-9]-*/README.md")
	overview, err := fs.ReadFile(b.repository, "docs/README.md")
	b.recordError(err)
	groups = append(groups, group{Title: "The project"})
	list("README.md")
	b.documents["README.md"].Title = "README" // its heading is the name of the whole site
	for _, m := range headingOrLink.FindAllStringSubmatch(string(overview), -1) {
		if m[1] != "" {
			groups = append(groups, group{Title: strings.TrimSpace(m[1])})
		} else {
			list(path.Join("docs", m[2]))
		}
	}
	return slices.DeleteFunc(groups, func(g group) bool { return len(g.Pages) == 0 })
}
