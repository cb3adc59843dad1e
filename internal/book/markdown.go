package book

import (
	"bytes"
	"cmp"
	"fmt"
	"html"
	"html/template"
	"path"
	"regexp"
	"strings"

	"github.com/yuin/goldmark/v2/extension"
	"github.com/yuin/goldmark/v2/parser"
	goldmarkhtml "github.com/yuin/goldmark/v2/renderer/html"
)

var markdownParser = parser.New(parser.WithExtensions(extension.NewTableParser()))

// Raw HTML in the pages is passed through, because solutions and answers use <details>. That is safe
// because the pages come from this repository.
var renderer = goldmarkhtml.New(
	goldmarkhtml.WithExtensions(extension.NewTableHTMLRenderer(extension.WithTableCellAlignMethod(extension.TableCellAlignAttribute))),
	goldmarkhtml.WithUnsafe(),
)

// These patterns match what goldmark writes. It escapes the text between the tags.
var (
	heading        = regexp.MustCompile(`<h([1-6])>(.*)</h[1-6]>`)
	picture        = regexp.MustCompile(`(?s)<p><img src="([^"]+)" alt="([^"]*)"[^>]*></p>(?:\n<p><em>((?:[^<]|</?(?:a|code|strong)\b)*)</em></p>)?`)
	localLink      = regexp.MustCompile(` (href|src)="([^":#]+)(#[^"]*)?"`)
	code           = regexp.MustCompile(`(?s)<a .*?</a>|(?:<!-- code (\S+)[^>]*-->\s*)?<pre><code(?: class="language-([^"]+)")?>(.*?)</code></pre>|<code>([^<]*)</code>`)
	codeSpan       = regexp.MustCompile(`(?s)<pre.*?</pre>|<code>([^<]*)</code>`)
	commandFlag    = regexp.MustCompile(`(^|[\s\[])(--?\w[\w-]*)`)
	symbol         = regexp.MustCompile(`^[\w./-]+\.go(#[\w.]+)?$`)
	exploreCommand = regexp.MustCompile(`raftlab explore '([^']+)'$`)
	nextLink       = regexp.MustCompile(`<p><strong>Next:</strong> <a [^>]*>[^<]*</a>\.?</p>\n$`) // the page layout adds this link itself
	tag            = regexp.MustCompile(`(?s)<!--.*?-->|<[^>]*>`)
	notInName      = regexp.MustCompile(`[^\p{L}\p{N} _-]`)
)

func plain(markup string) string {
	return strings.Join(strings.Fields(html.UnescapeString(tag.ReplaceAllString(markup, ""))), " ")
}

// replace is ReplaceAllStringFunc with the groups of each match.
func replace(text string, pattern *regexp.Regexp, with func(groups []string) string) string {
	return pattern.ReplaceAllStringFunc(text, func(match string) string { return with(pattern.FindStringSubmatch(match)) })
}

func (b *Book) markdown(d *document, name string, source []byte) {
	var converted bytes.Buffer
	b.recordError(renderer.Render(&converted, source, markdownParser.Parse(source)))
	folder := path.Dir(name)
	text := d.nameSections(nextLink.ReplaceAllString(converted.String(), ""))
	text = replace(text, picture, func(m []string) string {
		alt, caption, button := m[2], m[3], ""
		if link := b.options.Runs[path.Join(folder, m[1])]; link != "" {
			button = play(link)
		}
		if caption == "" { // a screen reader must not read the same text twice
			alt, caption = "A picture, which its caption describes.", alt
			if button != "" {
				alt = "A diagram of a run. The link “Play it” gives each step as text."
			}
		}
		return fmt.Sprintf(`<figure><img src="%s" alt="%s"><figcaption>%s%s</figcaption></figure>`, m[1], alt, caption, button)
	})
	text = replace(text, localLink, func(m []string) string {
		target := b.add(path.Join(folder, m[2]))
		if target == nil {
			return ""
		}
		return fmt.Sprintf(` %s="%s"`, m[1], d.pathToRoot()+target.at(m[3]))
	})
	text = replace(text, code, func(m []string) string {
		switch quoted, language, block, span := m[1], m[2], html.UnescapeString(m[3]), html.UnescapeString(m[4]); {
		case quoted != "":
			from := b.linkToSource(d, folder, quoted, html.EscapeString(quoted))
			return `<div class="quoted"><p>` + from + "</p>" + b.block(language, block) + "</div>"
		case block != "":
			return b.block(language, block)
		case symbol.MatchString(span):
			return b.linkToSource(d, folder, span, m[0])
		case exploreCommand.MatchString(span):
			return m[0] + play(exploreCommand.FindStringSubmatch(span)[1])
		}
		return m[0]
	})
	text = table.ReplaceAllStringFunc(text, layOutTable)
	text = replace(text, codeSpan, keepFlagsWhole)
	d.Body = template.HTML(strings.ReplaceAll(text, rootPlaceholder, d.pathToRoot()))
}

// keepFlagsWhole marks the flags in a match of codeSpan, because a browser would break the line after any dash.
func keepFlagsWhole(m []string) string {
	if m[1] == "" { // a block of code
		return m[0]
	}
	return "<code>" + commandFlag.ReplaceAllString(m[1], `$1<span class="flag">$2</span>`) + "</code>"
}

// rootPlaceholder stands for the root of the site in the links that play returns. It is replaced
// last, so that those links are not mistaken for links to files of the repository.
const rootPlaceholder = "\x00:"

// play returns an HTML link that opens a cluster run in the player, which is the page of `raftlab
// explore`. It returns "" for a run that a static site cannot play: a replay of a simulator seed,
// or a run with a deliberately injected bug.
func play(link string) string {
	if strings.Contains(link, "replay=") || strings.Contains(link, "bug=") {
		return ""
	}
	return fmt.Sprintf(` <a class="play" href="%sexplore/index.html#%s">▶ Play it</a>`, rootPlaceholder, html.EscapeString(link))
}

// linkToSource wraps text in a link to reference, which is file.go or file.go#Name. The path is
// relative to the folder of the page or, if it contains a slash, it can be relative to the root of
// the repository. If there is no such file, the page means a file that the reader writes, and the
// text gets no link.
func (b *Book) linkToSource(d *document, folder, reference, text string) string {
	file, name, _ := strings.Cut(reference, "#")
	for _, candidate := range []string{path.Join(folder, file), file} {
		if b.exists(candidate) && (candidate != file || strings.Contains(file, "/")) {
			return fmt.Sprintf(`<a href="%s">%s</a>`, d.pathToRoot()+b.add(candidate).at("#"+name), text)
		}
	}
	return text
}

// at returns the address of the document with a fragment, which is "" or begins with #. If the
// fragment names a Go declaration, the address points to its line.
func (d *document) at(fragment string) string {
	name := strings.TrimPrefix(fragment, "#")
	if name != "" && d.declared != nil {
		lines := d.declared()
		if line := cmp.Or(lines[name], lines[name[strings.LastIndex(name, ".")+1:]]); line != 0 {
			return fmt.Sprintf("%s#L%d", d.Address, line)
		}
	}
	return d.Address + strings.TrimSuffix(fragment, "#")
}

// section is a heading, and the text up to the next heading.
type section struct {
	Level       int
	Name, Title string
	markup      string // what follows the heading
}

// nameSections gives each heading the anchor that GitHub gives it, so that the same links work on
// GitHub and on the site.
func (d *document) nameSections(text string) string {
	between, seen := heading.Split(text, -1), map[string]int{}
	return replace(text, heading, func(m []string) string {
		s := section{Level: int(m[1][0] - '0'), Title: plain(m[2]), markup: between[len(d.Sections)+1]}
		s.Name = strings.ReplaceAll(notInName.ReplaceAllString(strings.ToLower(s.Title), ""), " ", "-")
		if seen[s.Name]++; seen[s.Name] > 1 {
			s.Name += fmt.Sprint("-", seen[s.Name]-1)
		}
		if d.Sections = append(d.Sections, s); len(d.Sections) == 1 {
			d.Title = s.Title
		}
		return fmt.Sprintf(`<h%s id="%s">%s</h%[1]s>`, m[1], s.Name, m[2])
	})
}
