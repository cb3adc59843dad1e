// Package book turns the pages of a repository into a site that reads like a book.
//
// A [Book] has a front page, README.md, and every file that can be reached from README.md by links.
// Each page of the site is a document: a Markdown page, a source file, or the listing of a folder.
// [Options] are the inputs that do not come from the repository's files.
//
//	book.go      which files the site has, and where
//	chapter.go   the address of a chapter
//	front.go     the front page
//	markdown.go  Markdown as HTML, with its links, pictures and quoted code
//	source.go    syntax highlighting, and the line of a declaration
//	missing.go   the page for an address that the site does not have
//	blocks.go    what the copy button of a code block copies
//	tables.go    tables on narrow screens
//	contents.go  the table of contents
//	search.go    the search index; files/search.js ranks the hits
//	files/       the page templates, styles and scripts
package book

import (
	"bytes"
	"embed"
	"fmt"
	"html"
	"html/template"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
	"sync"
)

//go:embed files/*.html files/*.css files/*.js
var assets embed.FS

var layout = template.Must(template.ParseFS(assets, "files/page.html", "files/front.html"))

// Policy is a Content-Security-Policy that lets a page load only what comes from its own server.
const Policy = "default-src 'self'; script-src 'self' 'wasm-unsafe-eval'; img-src 'self' data:; base-uri 'none'; form-action 'none'"

// Options are the inputs of a book other than the files of the repository. Each field can be empty.
type Options struct {
	Runs       map[string]string // for each picture of a recorded cluster run, by its path: the link that opens the run in the player
	Repository string            // the web address of the repository
	Notices    []byte            // the licences of the code that the site runs; every page links to them

	// The field Election holds the run that the front page animates, as JSON frames of package page.
	// ElectionLink opens the same run in the player, which is the page of `raftlab explore`.
	Election     []byte
	ElectionLink string
}

// Book is a static web site. Its pages link to the player, which is the page of `raftlab explore`,
// so the caller must put the player into the site's folder "explore".
type Book struct {
	// Missing are the files that a page links to but that the repository does not have. For example,
	// the sources that are embedded in raftlab do not include the engines. A link to such a file is
	// rendered as plain text.
	Missing []string

	repository fs.FS
	options    Options
	files      map[string][]byte    // the files that need no rendering, by their paths in the site
	pages      map[string]*document // by their paths in the site
	documents  map[string]*document // by their paths in the repository
	groups     []group
	err        error
}

type document struct {
	Address  string // its path in the site
	Title    string
	Body     template.HTML
	Sections []section
	IsSource bool
	IsFront  bool

	text     string                // of a source file, which is highlighted only when its page is rendered
	declared func() map[string]int // for a Go file: the line number of each declared name
}

// New collects the front page, README.md, and every file that can be reached from there by links.
func New(repository fs.FS, options Options) (*Book, error) {
	b := &Book{
		repository: repository,
		options:    options,
		files:      map[string][]byte{},
		pages:      map[string]*document{},
		documents:  map[string]*document{},
	}
	if b.add("README.md") == nil {
		return nil, fmt.Errorf("README.md: %w", fs.ErrNotExist)
	}
	b.groups = b.contents()
	b.addFront()
	for _, d := range b.documents {
		if _, copied := b.files[d.Address]; !copied {
			b.pages[d.Address] = d
		}
	}
	if len(options.Notices) > 0 {
		b.files["NOTICES.txt"] = options.Notices
	}
	for _, name := range []string{"site.css", "site.js", "search.js", "front.css", "front.js", "404.html"} {
		data, err := assets.ReadFile("files/" + name)
		b.files[name] = data
		b.recordError(err)
	}
	slices.Sort(b.Missing)
	b.Missing = slices.Compact(b.Missing)
	return b, b.err
}

// searchIndex is the address of the file that files/search.js loads.
const searchIndex = "search.json"

// File returns the file at a path in the site, or [fs.ErrNotExist]. It renders a page only when asked, because
// highlighting all source files takes seconds and a reader opens few. Several goroutines can call it at once.
func (b *Book) File(address string) ([]byte, error) {
	own := *b // rendering can record an error
	data, ok := b.files[address]
	switch d := b.pages[address]; {
	case d != nil:
		data = own.page(d)
	case address == searchIndex:
		data = own.index()
	case !ok:
		return nil, fmt.Errorf("%s: %w", address, fs.ErrNotExist)
	}
	return data, own.err
}

// Files returns all files of the site, by their paths.
func (b *Book) Files() (map[string][]byte, error) {
	all := maps.Clone(b.files)
	for _, address := range append(slices.Sorted(maps.Keys(b.pages)), searchIndex) {
		var err error
		if all[address], err = b.File(address); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// recordError keeps the first error, which New or File returns at the end.
func (b *Book) recordError(err error) {
	if b.err == nil {
		b.err = err
	}
}

func (b *Book) exists(name string) bool {
	_, err := fs.Stat(b.repository, name)
	return err == nil
}

// add adds a file or a folder of the repository, and everything that it links to. It returns nil if
// the repository has no such file or folder.
func (b *Book) add(name string) *document {
	if readme := path.Join(name, "README.md"); b.exists(readme) {
		name = readme
	}
	if d := b.documents[name]; d != nil {
		return d
	}
	info, err := fs.Stat(b.repository, name)
	if err != nil {
		b.Missing = append(b.Missing, name)
		return nil
	}
	// GitHub Pages does not publish files or folders whose names begin with a dot.
	address := strings.ReplaceAll("/"+name, "/.", "/dot-")[1:]
	d := &document{Address: address + ".html", Title: name}
	b.documents[name] = d
	if info.IsDir() {
		d.Address = address + "/index.html"
		b.list(d, name)
		return d
	}
	data, err := fs.ReadFile(b.repository, name)
	b.recordError(err)
	switch path.Ext(name) {
	case ".md":
		d.Address = strings.NewReplacer("README.md", "index.html", ".md", ".html").Replace(address)
		if name == "README.md" {
			d.Address = "readme.html" // index.html is taken by the front page
		}
		b.markdown(d, name, data)
	case ".png", ".svg":
		d.Address = address
		b.files[address] = data
	default:
		d.text, d.IsSource = string(data), true
		if path.Ext(name) == ".go" {
			d.declared = sync.OnceValue(func() map[string]int { return declarations(data) })
		}
	}
	return d
}

// list makes the page of a folder that has no README.md.
func (b *Book) list(d *document, folder string) {
	entries, err := fs.ReadDir(b.repository, folder)
	b.recordError(err)
	body := "<h1>" + html.EscapeString(folder) + "</h1>\n<ul>\n"
	for _, e := range entries {
		name := path.Join(folder, e.Name())
		if !b.exists(name) { // a link that leads nowhere, such as the lock file of Emacs
			continue
		}
		text := "<code>" + html.EscapeString(e.Name()) + "</code>"
		// Do not link to tests, or to folders without a README.md: following those links would bring
		// the whole repository into the site.
		if e.IsDir() && b.exists(name+"/README.md") || !e.IsDir() && !strings.HasSuffix(name, "_test.go") {
			text = fmt.Sprintf(`<a href="%s">%s</a>`, d.pathToRoot()+b.add(name).Address, text)
		}
		body += "<li>" + text + "</li>\n"
	}
	d.Body = template.HTML(body + "</ul>\n")
}

// pathToRoot returns the relative path from a document to the root of the site, such as "../../".
func (d *document) pathToRoot() string { return strings.Repeat("../", strings.Count(d.Address, "/")) }

// page renders a document with the layout that all pages share.
func (b *Book) page(d *document) []byte {
	body := d.Body
	if d.IsSource {
		body = b.source(d.Title, d.text)
	}
	view := struct {
		Policy, Top          string
		Repository           string
		Page, Previous, Next *document
		Body                 template.HTML
		Groups               []group
		HasNotices           bool
	}{
		Policy:     Policy,
		Top:        d.pathToRoot(),
		Repository: b.options.Repository,
		Page:       d,
		Body:       body,
		Groups:     b.groups,
		HasNotices: len(b.options.Notices) > 0,
	}
	for _, g := range b.groups {
		if i := slices.Index(g.Pages, d); i >= 0 {
			if i > 0 {
				view.Previous = g.Pages[i-1]
			}
			if i+1 < len(g.Pages) {
				view.Next = g.Pages[i+1]
			}
		}
	}
	var out bytes.Buffer
	b.recordError(layout.Execute(&out, view))
	return out.Bytes()
}

// texts returns the documents that came from Markdown, in the order of their paths.
func (b *Book) texts() (all []*document) {
	for _, name := range slices.Sorted(maps.Keys(b.documents)) {
		if path.Ext(name) == ".md" {
			all = append(all, b.documents[name])
		}
	}
	return all
}
