package book

import (
	"html/template"
	"regexp"
	"strings"
)

var numberedTitle = regexp.MustCompile(`^(?:(\d+[a-z]?)\. )?(.*)`)

// addFront adds the first page of the site. It links only to pages that the site has.
func (b *Book) addFront(groups []group) {
	type chapter struct{ Number, Title, Address string }
	view := struct {
		Repository string
		Player     template.URL // the link that opens Options.Election in the player; "" if there is no election
		Chapters   []chapter
		Pages      map[string]string // each document's address in the site, by its path in the repository
	}{Repository: b.options.Repository, Pages: map[string]string{}}
	if groups[0].Title == bookTitle {
		for _, d := range groups[0].Pages {
			m := numberedTitle.FindStringSubmatch(d.Title)
			view.Chapters = append(view.Chapters, chapter{m[1], m[2], d.Address})
		}
	}
	for name, d := range b.documents {
		view.Pages[name] = d.Address
	}
	if b.options.Election != nil {
		b.Files["election.json"] = b.options.Election
		view.Player = template.URL("explore/index.html#" + b.options.ElectionLink)
	}
	var body strings.Builder
	b.recordError(layout.ExecuteTemplate(&body, "front.html", view))
	front := &document{Address: "index.html", Title: "Raft, line by line", Body: template.HTML(body.String()), IsFront: true}
	b.Files[front.Address] = b.page(front, groups)
}
