package book

import (
	"html/template"
	"regexp"
	"slices"
	"strings"
)

var numberedTitle = regexp.MustCompile(`^(?:(?:Part )?(\d+[a-z]?)[.:] )?(.*)`)

// postSection is the anchor of the section in which a part goes through its post.
const postSection = "beside-the-post"

// addFront adds the first page of the site. It links only to pages that the site has.
func (b *Book) addFront() {
	type item struct{ Number, Title, Address string }
	view := struct {
		Repository string
		Player     template.URL // the link that opens Options.Election in the player; "" if there is no election
		Chapters   []item
		Posts      []item            // the parts that follow one of the posts
		Pages      map[string]string // each document's address in the site, by its path in the repository
	}{Repository: b.options.Repository, Pages: map[string]string{}}
	for _, g := range b.groups {
		for _, d := range g.Pages {
			m := numberedTitle.FindStringSubmatch(d.Title)
			if g.Title == bookTitle {
				view.Chapters = append(view.Chapters, item{m[1], m[2], d.Address})
			} else if slices.ContainsFunc(d.Sections, func(s section) bool { return s.Name == postSection }) {
				view.Posts = append(view.Posts, item{m[1], strings.ToUpper(m[2][:1]) + m[2][1:], d.at("#" + postSection)})
			}
		}
	}
	for name, d := range b.documents {
		view.Pages[name] = d.Address
	}
	if b.options.Election != nil {
		b.files["election.json"] = b.options.Election
		view.Player = template.URL("explore/index.html#" + b.options.ElectionLink)
	}
	var body strings.Builder
	b.recordError(layout.ExecuteTemplate(&body, "front.html", view))
	front := &document{Address: "index.html", Title: "Raft, line by line", Body: template.HTML(body.String()), IsFront: true}
	b.pages[front.Address] = front
}
