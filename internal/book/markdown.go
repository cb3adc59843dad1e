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

	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/extension"
	goldmarkhtml "github.com/yuin/goldmark/renderer/html"
)

// The texts are our own, so their HTML passes: solutions and answers stand in <details>.
var converter = goldmark.New(
	goldmark.WithExtensions(extension.NewTable(extension.WithTableCellAlignMethod(extension.TableCellAlignAttribute))),
	goldmark.WithRendererOptions(goldmarkhtml.WithUnsafe()),
)

// These patterns match what goldmark writes. It escapes the text between the tags.
var (
	heading   = regexp.MustCompile(`<h([1-6])>(.*)</h[1-6]>`)
	picture   = regexp.MustCompile(`(?s)<p><img src="([^"]+)" alt="([^"]*)"[^>]*></p>(?:\n<p><em>((?:[^<]|</?(?:a|code|strong)\b)*)</em></p>)?`)
	localLink = regexp.MustCompile(` (href|src)="([^":#]+)(#[^"]*)?"`)
	code      = regexp.MustCompile(`(?s)<a .*?</a>|(?:<!-- code (\S+)[^>]*-->\s*)?<pre><code(?: class="language-([^"]+)")?>(.*?)</code></pre>|<code>([^<]*)</code>`)
	symbol    = regexp.MustCompile(`^[\w./-]+\.go(#[\w.]+)?$`)
	moment    = regexp.MustCompile(`raftlab explore '([^']+)'$`)
	onward    = regexp.MustCompile(`<p><strong>Next:</strong> <a [^>]*>[^<]*</a>\.?</p>\n$`) // the frame has this link
	tag       = regexp.MustCompile(`(?s)<!--.*?-->|<[^>]*>`)
	notInName = regexp.MustCompile(`[^\p{L}\p{N} _-]`)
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
	b.note(converter.Convert(source, &converted))
	folder := path.Dir(name)
	text := d.nameSections(onward.ReplaceAllString(converted.String(), ""))
	text = replace(text, picture, func(m []string) string {
		button := ""
		if link := b.options.Runs[path.Join(folder, m[1])]; link != "" {
			button = play(link)
		}
		return fmt.Sprintf(`<figure><img src="%s" alt="%s"><figcaption>%s%s</figcaption></figure>`, m[1], m[2], cmp.Or(m[3], m[2]), button)
	})
	text = replace(text, localLink, func(m []string) string {
		target := b.add(path.Join(folder, m[2]))
		if target == nil {
			return ""
		}
		return fmt.Sprintf(` %s="%s"`, m[1], d.top()+target.at(m[3]))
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
		case moment.MatchString(span):
			return m[0] + play(moment.FindStringSubmatch(span)[1])
		}
		return m[0]
	})
	text = table.ReplaceAllStringFunc(text, layOutTable)
	d.Body = template.HTML(strings.ReplaceAll(text, playFrom, d.top()))
}

// playFrom stands for the top of the site in the links of play, which must not be taken for links to
// files of the repository.
const playFrom = "\x00:"

// play returns a link to a moment in the player. It returns "" for a run that needs the go command.
func play(link string) string {
	if strings.Contains(link, "replay=") || strings.Contains(link, "bug=") {
		return ""
	}
	return fmt.Sprintf(` <a class="play" href="%sexplore/index.html#%s">▶ Play it</a>`, playFrom, html.EscapeString(link))
}

// linkToSource links a text to file.go or file.go#Name. The file is in the folder of the page, or
// its path begins at the top of the repository. Any other file is the reader's own, and gets no link.
func (b *Book) linkToSource(d *document, folder, reference, text string) string {
	file, name, _ := strings.Cut(reference, "#")
	for _, candidate := range []string{path.Join(folder, file), file} {
		if b.exists(candidate) && (candidate != file || strings.Contains(file, "/")) {
			return fmt.Sprintf(`<a href="%s">%s</a>`, d.top()+b.add(candidate).at("#"+name), text)
		}
	}
	return text
}

// at returns the address of a place in a document. place is "", or begins with #.
func (d *document) at(place string) string {
	name := strings.TrimPrefix(place, "#")
	if line := cmp.Or(d.declared[name], d.declared[name[strings.LastIndex(name, ".")+1:]]); line != 0 {
		return fmt.Sprintf("%s#L%d", d.Address, line)
	}
	return d.Address + strings.TrimSuffix(place, "#")
}

// section is a heading, and the text up to the next one.
type section struct {
	Level       int
	Name, Title string
	markup      string // what follows the heading
}

// nameSections gives each heading the name that GitHub gives it, so that the same links work in
// both places.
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
