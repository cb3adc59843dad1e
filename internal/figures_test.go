package internal

import (
	"encoding/xml"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Pre-vote, stickiness and CheckQuorum begin with this chapter and this part.
const (
	chapterOfPreVote = "09"
	partOfPreVote    = "part7"
)

// A figure runs with the rules that the book has taught up to its chapter. If it does not, its caption
// says so. Otherwise a reader would see a leader do what the text has just ruled out.
func TestFiguresRunWithTheRulesOfTheirChapter(t *testing.T) {
	runs := map[string]string{}
	for _, m := range regexp.MustCompile(`(?m)^([\w-]+) (\S+)$`).FindAllStringSubmatch(read(t, "../docs/figures/runs.txt"), -1) {
		runs[m[1]] = m[2]
	}
	chapters, err := filepath.Glob("../docs/chapters/[0-9][0-9]*.md")
	require.NoError(t, err)
	picture := regexp.MustCompile(`!\[([^\]]*)\]\(\.\./figures/([\w-]+)\.svg\)`)
	for _, chapter := range chapters {
		taught := filepath.Base(chapter) >= chapterOfPreVote
		for _, m := range picture.FindAllStringSubmatch(read(t, chapter), -1) {
			caption, name := m[1], m[2]
			if runs[name] == "" {
				continue // a drawing, not a run
			}
			_, remark, _ := strings.Cut(caption, "In this run, ")
			for rule, setting := range map[string]string{"pre-vote": "prevote=off", "stickiness": "prevote=off", "CheckQuorum": "quorumcheck=off"} {
				on := runsWith(t, runs[name], setting)
				if said := strings.Contains(remark, rule); said != (on != taught) {
					t.Errorf(`%s, figure %s: %s is on in the run: %t; in the text: %t. The caption must name it after "In this run, " if these differ, and only then`,
						chapter, name, rule, on, taught)
				}
			}
		}
	}
}

// The player gives each step of a run as text. A drawing cannot be played, so it needs a text of its own.
func TestDrawingsHaveATextBesideTheirCaption(t *testing.T) {
	runs := read(t, "../docs/figures/runs.txt")
	chapters, err := filepath.Glob("../docs/chapters/[0-9][0-9]*.md")
	require.NoError(t, err)
	picture := regexp.MustCompile(`\]\(\.\./figures/([\w-]+)\.svg\)\s+(\*[^*]+\*\r?\n)?`)
	for _, chapter := range chapters {
		for _, m := range picture.FindAllStringSubmatch(read(t, chapter), -1) {
			if !strings.Contains(runs, "\n"+m[1]+" ") && m[2] == "" {
				t.Errorf("%s, figure %s: say in the alt text what the drawing shows, and put its caption in italics below it", chapter, m[1])
			}
		}
	}
}

// runsWith reports whether a run has the rule that a story can switch off with the setting.
func runsWith(t *testing.T, link, setting string) bool {
	t.Helper()
	source, _, _ := strings.Cut(link, "&")
	kind, name, _ := strings.Cut(source, "=")
	if kind == "part" {
		return name >= partOfPreVote
	}
	require.Equal(t, "story", kind, link)
	header, _, _ := strings.Cut(read(t, "../docs/stories/"+name+".txt"), "\n\n")
	return !strings.Contains(header, setting)
}

// A figure must fit into a laptop's window, which is 768 pixels high, below the site's navigation
// bar. The caption needs no height, because it is beside the figure.
func TestFiguresFitOnALaptop(t *testing.T) {
	figures, err := filepath.Glob("../docs/figures/*.svg")
	require.NoError(t, err)
	require.NotEmpty(t, figures)
	for _, figure := range figures {
		var svg struct {
			Width  int `xml:"width,attr"`
			Height int `xml:"height,attr"`
		}
		require.NoError(t, xml.Unmarshal([]byte(read(t, figure)), &svg), figure)
		if svg.Height == 0 || svg.Width > 560 || svg.Height > 690 {
			t.Errorf("%s has %d x %d pixels, and the limit is 560 x 690; internal/book/README.md says how to show less", figure, svg.Width, svg.Height)
		}
	}
}
