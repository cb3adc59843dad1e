package book

import (
	"fmt"
	"html"
	"html/template"
)

// NotFound returns the page for an address that the site does not have. It offers the table of contents.
// A static site cannot render a page for each address, so it has the simpler files/404.html.
func (b *Book) NotFound(address string) []byte {
	d := &document{Address: address, Title: "Page not found"}
	body := "<h1>Page not found</h1>\n<p>The book has no page at this address. Use the search, or choose from the contents.</p>\n"
	for _, g := range b.groups {
		body += "<h2>" + html.EscapeString(g.Title) + "</h2>\n<ul>\n"
		for _, p := range g.Pages {
			body += fmt.Sprintf("<li><a href=\"%s\">%s</a></li>\n", d.pathToRoot()+p.Address, html.EscapeString(p.Title))
		}
		body += "</ul>\n"
	}
	d.Body = template.HTML(body)
	own := *b // requests run concurrently, and page can record an error
	return own.page(d)
}
