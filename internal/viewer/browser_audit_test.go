//go:build browser

package viewer

import (
	"io/fs"
	"os"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// axNode is an element as the browser presents it to a screen reader.
type axNode struct {
	Ignored    bool
	Role, Name struct{ Value string }
}

func (b *browser) accessibilityTree() []axNode {
	var tree struct{ Nodes []axNode }
	b.call("Accessibility.getFullAXTree", nil, &tree)
	return slices.DeleteFunc(tree.Nodes, func(n axNode) bool { return n.Ignored })
}

// faults runs testdata/audit.js on the page as it is.
func (b *browser) faults() any {
	script, err := os.ReadFile("testdata/audit.js")
	require.NoError(b.t, err)
	return b.run("%s", script)
}

// audit demands that the page has no fault, in light and dark.
func (b *browser) audit(name string) {
	b.inBothSchemes(func(scheme string) { assert.Empty(b.t, b.faults(), "%s, %s", name, scheme) })
}

// auditInAllSizes also demands that each control has a name (WCAG 4.1.2).
func (b *browser) auditInAllSizes(name string) {
	for _, size := range [][2]int{{320, 640}, {640, 360}, {1280, 860}} {
		b.window(size[0], size[1])
		b.audit(name)
	}
	controls := []string{"button", "link", "textbox", "searchbox", "combobox", "checkbox", "slider", "image", "progressbar", "DisclosureTriangle"}
	for _, node := range b.accessibilityTree() {
		assert.False(b.t, slices.Contains(controls, node.Role.Value) && node.Name.Value == "", "%s: a %s has no name", name, node.Role.Value)
	}
}

func TestBrowserAuditOfTheBook(t *testing.T) {
	b, address := openBook(t)
	b.click("#Solutions")
	b.auditInAllSizes("chapter 2")
	b.find("quorum")
	b.click("#search")
	b.await(`!$('found').hidden`)
	b.audit("the search")
	b.press("Escape")
	b.clickAway(`.quoted a[href*="#L"]`)
	b.auditInAllSizes("a source file")
	b.visit(address + "/no/such.html")
	b.auditInAllSizes("a missing page")
	b.visit(address)
	b.await(`document.querySelector('.message.yes') && !$('Pause').click()`)
	b.auditInAllSizes("the first page")
	b.window(320, 640)
	b.eachPage(address+"/", b.audit)

	figures, err := fs.Glob(os.DirFS(repository.Root), "docs/figures/*.svg")
	require.NoError(t, err)
	require.NotEmpty(t, figures)
	for _, file := range figures {
		b.visit(address + "/" + file)
		b.audit(file)
	}
}

func TestBrowserAuditOfThePlayer(t *testing.T) {
	b := openExplore(t)
	b.auditInAllSizes("the first run")
	for _, link := range []string{
		"lesson=8", "lesson=13&at=9999", "lesson=18&at=9999", "story=figure8&at=9999", "replay=1&at=900", "nonsense=1",
		"part=part2&seed=5&do=18:crash+3&at=19", "part=part7&seed=5&do=18:isolate+1;19:A+get+x+to+1&at=22",
	} {
		b.run(`follow(%q).then(() => lesson() && help(2))`, link)
		b.auditInAllSizes(link)
	}
	b.click("#names summary")
	b.audit("a server's menu")
	b.press("Escape", "?")
	b.await(`$('help').open`)
	b.auditInAllSizes("the shortcuts")
}

func TestBrowserAuditOfTheDemo(t *testing.T) {
	b := open(t, startDemo(t))
	b.await(`document.querySelector('#names .leader')`)
	b.click("#ask .main")
	b.await(`!$('again').disabled`)
	b.click("#again")
	b.await(`document.querySelector('#logs s')`)
	b.click("#names .follower button")
	b.await(`document.querySelector('#logs .down')`)
	b.run(`$('path').value = '/cas'; $('path').onchange(); 0`)
	b.auditInAllSizes("the demo")
	b.press("Escape", "ArrowLeft", "ArrowLeft")
	b.await(`show.done`)
	b.auditInAllSizes("slow motion")
}

// With a contrast theme the browser drops background colours, unless the page asks for them.
func TestBrowserForcedColours(t *testing.T) {
	b, address := openBook(t)
	b.prefer("forced-colors", "active")
	b.window(390, 740)
	require.Contains(t, b.run(`getComputedStyle($('menu')).backgroundImage`), "gradient", "the lines on the button of the contents")
	b.window(1280, 720)
	b.visit(address + PlayerPath + "#part=part2&seed=5&do=18:crash+3;19:submit+x%3Dbar&at=24")
	b.awaitPicture()
	b.picture("forced-colours")
	assert.Empty(t, b.faults())
	const background = `getComputedStyle(document.querySelector(%q)).backgroundColor.match(/\d+/g).slice(0, 3).join()`
	for _, pair := range [][2]string{{"#logs .sure", "#logs .entry:not(.sure)"}, {".legend .sure", "body"}, {"#next", "#back"}} {
		assert.NotEqual(t, b.run(background, pair[0]), b.run(background, pair[1]), pair)
	}
}
