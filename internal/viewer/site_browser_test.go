//go:build browser

package viewer

import (
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// These tests need only the pages of the site, so they do not compile the player.
func TestBrowserBook(t *testing.T) {
	site, err := repository.book(t.Context())
	require.NoError(t, err)
	all, err := site.Files()
	require.NoError(t, err)
	files := fstest.MapFS{}
	for name, data := range all {
		files["site/"+name] = &fstest.MapFile{Data: data}
	}
	address := serve(t, http.FileServerFS(files)) + "/site/"
	for name, test := range map[string]func(*testing.T, *browser, string){
		"first page": testFirstPage, "search": testSearch, "chapter": testChapter,
		"comfort": testComfort, "figures": testFiguresOnALaptop, "tables": testTablesOnAPhone,
	} {
		t.Run(name, func(t *testing.T) {
			b := open(t, address)
			b.window(1366, 768)
			test(t, b, address)
		})
	}
}

func (b *browser) prefer(feature, value string) {
	b.call("Emulation.setEmulatedMedia", object{"features": []object{{"name": feature, "value": value}}}, nil)
}

// electionMoves reports whether the picture changes within ten frames of the screen.
func (b *browser) electionMoves() bool {
	return b.run(`(async () => {
		const before = $('Election').innerHTML
		for (let i = 0; i < 10; i++) await new Promise(requestAnimationFrame)
		return before !== $('Election').innerHTML
	})()`) == true
}

func testFirstPage(t *testing.T, b *browser, address string) {
	b.await(`document.querySelector('.message.yes')`)
	b.click("#Pause")
	require.False(t, b.electionMoves())
	b.run(`scrollTo(0, 0)`)
	b.picture("first-laptop")
	b.click("#Pause")
	b.await(`document.querySelector('.down') && document.querySelector('.leader') && $('Sentence').innerText.includes('is now the leader')`)
	b.prefer("prefers-color-scheme", "dark")
	b.run(`scrollTo(0, 0)`)
	b.picture("first-laptop-dark")
	b.run(`scrollTo(0, document.body.scrollHeight)`)
	b.picture("first-laptop-end")

	b.prefer("prefers-reduced-motion", "reduce")
	b.visit(address + "?again")
	b.await(`!$('Pause').hidden`)
	require.Equal(t, "Play", b.text("#Pause"))
	require.Contains(t, b.text("#Sentence .now"), "is now the leader")
	require.False(t, b.electionMoves())
	for _, width := range []int{320, 390} {
		b.window(width, 800)
		require.LessOrEqual(t, b.run(`document.documentElement.scrollWidth`), float64(width))
		for _, selector := range []string{"#try", "#search", ".start", "#Election svg"} {
			require.Equal(t, true, b.run(`{
				const box = document.querySelector(%q).getBoundingClientRect()
				box.width > 60 && box.right <= innerWidth && box.bottom <= innerHeight
			}`, selector), "%s is on the first screen of %d pixels", selector, width)
		}
	}
	b.picture("first-phone")
	b.prefer("prefers-color-scheme", "dark")
	b.find("quorum")
	b.click("#search")
	b.picture("search-phone")
	b.press("Escape")
	b.clickAway(".start")
	require.Equal(t, "Before you begin", b.text("h1"))

	b.visit(address)
	b.leave(func() { b.send("Runtime.evaluate", object{"expression": `location.hash = 'try-it'`}) })
	require.Equal(t, "/site/readme.html#try-it", b.run(`location.pathname + location.hash`), "a section of the README keeps its address")
}

// find types a query, and returns the address and the text of each hit.
func (b *browser) find(query string) (hits []string) {
	b.press("/")
	b.run(`$('search').select(); $('found').replaceChildren()`)
	b.call("Input.insertText", object{"text": query}, nil)
	b.await(`$('found').childElementCount`)
	all := b.run(`[...$('found').querySelectorAll('a')].map(a => a.pathname.slice(6) + a.hash + ' ' + a.innerText.replace('\n', ': ')).join('\n')`)
	b.run(`$('search').blur()`)
	return strings.Split(fmt.Sprint(all), "\n")
}

func testSearch(t *testing.T, b *browser, _ string) {
	// A term of the paper or of a job interview, and the chapter that teaches it.
	for _, c := range [][2]string{
		{"consensus", "00-before"}, {"leader election", "02"}, {"log replication", "03"}, {"log compaction", "08"},
		{"split brain", "00-what"}, {"linearizability", "06"}, {"quorum", "00-before"}, {"InstallSnapshot", "08"},
		{"joint consensus", "10"}, {"pre-vote", "09"}, {"read index", "09"}, {"lease", "09"},
		{"fencing token", "12"}, {"idempotency", "07"}, {"write-ahead log", "04"}, {"State Machine Safety", "03"},
		{"election restriction", "03"}, {"liveness", "00-what"}, {"Byzantine", "00-what"}, {"compare-and-swap", "05"}, {"CAP", "00-what"},
		// The same in other spellings, and half typed.
		{"prevote", "09"}, {"ReadIndex", "09"}, {"install snapshot", "08"}, {"write ahead logs", "04"}, {"split-brain", "00-what"},
		{"log repl", "03"}, {"lineariz", "06"}, {"byz", "00-what"}, {"membership change", "10"}, {"handleRequestVoteReply", "02"},
	} {
		first := b.find(c[0])[0]
		t.Logf("%-22s %s", c[0], first)
		assert.True(t, strings.HasPrefix(first, "docs/chapters/"+c[1]), "%q finds %q", c[0], first)
	}
	assert.NotContains(t, b.find("certificates")[0], "docs/chapters/", "a heading of the manual wins over a mention")

	questions, err := os.ReadFile("testdata/questions.txt")
	require.NoError(t, err)
	var missed []string
	for line := range strings.Lines(string(questions)) {
		if question, answers, ok := strings.Cut(line, " | "); ok {
			hits := b.find(question)
			best := strings.Join(hits[:min(3, len(hits))], "\n")
			if !slices.ContainsFunc(strings.Fields(answers), func(address string) bool { return strings.Contains(best, address) }) {
				missed = append(missed, question)
			}
		}
	}
	t.Logf("questions without an answer among the first three hits: %q", missed)
	assert.LessOrEqual(t, len(missed), 2)

	sections := `[
		{ Page: 'a', Title: 'Backlog', Text: 'The backlog has logic and capacity.', Kind: 'chapter' },
		{ Page: 'b', Title: 'Bug', Text: 'A log, a log, a log entry.', Code: '- log', Kind: 'other' },
		{ Page: 'c', Title: 'Files', Text: 'The log, and the entry.', Kind: 'manual' },
		{ Page: 'd', Title: 'Disks', Text: 'Two logs (C++).', Kind: 'chapter' },
		{ Page: 'e', Title: 'The log', Text: 'It has entries.', Kind: 'chapter' },
		{ Page: 'f', Title: 'More', Text: 'One log.', Kind: 'other' }]`
	for query, want := range map[string]string{"log": "edcbf", "LOGS": "edcbf", "entry": "ecb", "cap": "a", "cap ": "", "CAP": "", "(c++": "da", `\`: "", "why is the backlog so odd": "a", "why is it ": ""} {
		assert.Equal(t, want, b.run(`findSections(%s, %q).map(hit => hit.section.Page).join('')`, sections, query), query)
	}

	b.find("log replication")
	b.click("#search")
	b.picture("search")
	b.press("ArrowDown", "ArrowDown", "ArrowUp")
	require.Equal(t, true, b.run(`document.activeElement === $('found').querySelector('a')`))
	b.press("Escape")
	require.Equal(t, true, b.run(`document.activeElement === $('search') && $('found').hidden`))
	b.leave(func() { b.press("Enter") })
	b.await(`document.activeElement.matches('h1')`)
	require.Contains(t, b.text("h1"), "Log replication")
}

func testChapter(t *testing.T, b *browser, address string) {
	const elections = "docs/chapters/02-elections.html"
	b.visit(address + elections)
	b.call("Input.dispatchKeyEvent", object{"type": "keyDown", "key": "Tab", "windowsVirtualKeyCode": 9}, nil)
	require.Equal(t, "Skip to the text", b.text(":focus"))
	b.press("Enter")
	b.await(`document.activeElement.matches('main')`)

	b.run(`document.querySelector('.solution').scrollIntoView({ block: 'center' })`)
	require.Equal(t, false, b.run(`document.querySelector('.solution pre').checkVisibility()`))
	b.picture("folded")
	b.call("Browser.grantPermissions", object{"permissions": []string{"clipboardReadWrite", "clipboardSanitizedWrite"}}, nil)
	copied := func(button string) string {
		b.click(button)
		b.await(`$('Status').textContent === 'Copied'`)
		return fmt.Sprint(b.run(`navigator.clipboard.readText()`))
	}
	b.click(".solution summary")
	require.Regexp(t, `(?s)^func \(cm \*ConsensusModule\) startElection.*\n\t.*}$`, copied(".solution .copy"))
	b.picture("unfolded")
	b.visit(address + "docs/cli.html")
	require.Equal(t, "raftkv put greeting hello\nraftkv append greeting ', world'\nraftkv get greeting", copied(`[data-copy^="raftkv put greeting"] + .copy`))
	b.window(390, 800)
	b.run(`document.activeElement.scrollIntoView({ block: 'center' })`)
	b.picture("copy-phone")

	b.find("another copy of the command can still be committed") // a comment in a solution
	b.click("#search")
	b.clickAway(`#found a[href*="07-exactly-once"]`)
	b.await(`document.activeElement.matches('.solution[open] pre')`)
	require.Equal(t, 1.0, b.run(`document.querySelectorAll('details[open]').length`))
	b.run(`document.querySelector('details:not([open]) pre').id = 'inside'; location.hash = 'inside'`)
	b.await(`$('inside').checkVisibility()`)
}

func testComfort(t *testing.T, b *browser, address string) {
	const closed = `document.querySelectorAll('.solution:not([open])').length`
	b.visit(address + "docs/chapters/02-elections.html")
	require.NotZero(t, b.run(closed))
	b.click("#Solutions")
	require.Zero(t, b.run(closed))
	b.leave(func() { b.press("ArrowRight") })
	require.Contains(t, b.text("h1"), "3.")
	require.Zero(t, b.run(closed), "the switch holds for the next page")
	b.press("/", "ArrowRight") // moves the cursor
	b.run(`$('search').blur()`)
	b.leave(func() { b.press("ArrowLeft") })
	require.Contains(t, b.text("h1"), "2.")

	b.eachPage(address, func(page string) {
		assert.Empty(t, b.run(`[...document.querySelectorAll('pre')].filter(pre => pre.scrollWidth > pre.clientWidth).map(pre => pre.innerText)`), page)
	})
	b.show(address+"docs/chapters/07-exactly-once.html", ".solution", "code-laptop")

	b.visit(address + "404.html")
	b.await(`document.getElementById('Contents').pathname === '/site/'`)

	for name, size := range map[string][2]int{"laptop": {1366, 768}, "phone": {390, 800}} {
		b.window(size[0], size[1])
		b.show(address, "#Posts", "posts-"+name)
		b.clickAway(`main a[href^="part5"]`)
		require.Equal(t, "Beside the post", b.text(":target"))
		b.picture("part-5-" + name)
		require.LessOrEqual(t, b.run(`document.documentElement.scrollWidth`), float64(size[0]))
	}
}

// eachPage visits the chapters and the manual.
func (b *browser) eachPage(address string, check func(page string)) {
	b.visit(address + "readme.html")
	pages, _ := b.run(`[...$('contents').querySelectorAll('a')].filter(a => !a.hash && a.href.includes('/docs/')).map(a => a.href)`).([]any)
	require.Greater(b.t, len(pages), 20)
	for _, page := range pages {
		b.visit(fmt.Sprint(page))
		check(fmt.Sprint(page))
	}
}

// show scrolls an element to the top of the window, and takes a picture.
func (b *browser) show(page, selector, name string) {
	b.visit(page + "?" + name)
	b.run(`document.querySelector(%q).scrollIntoView()`, selector)
	b.picture(name)
}

func testFiguresOnALaptop(t *testing.T, b *browser, address string) {
	b.eachPage(address, func(page string) {
		assert.Empty(t, b.run(`[...document.querySelectorAll('figure:has(img[src*="figures/"])')]
			.filter(f => f.offsetHeight > innerHeight - document.querySelector('header').offsetHeight).map(f => f.firstChild.src)`), page)
	})
	b.show(address+"docs/chapters/10-membership.html", `figure:has([src$="two-majorities.svg"])`, "two-majorities-laptop")
	b.show(address+"docs/chapters/03-commands.html", `figure:has([src$="figure8.svg"])`, "figure8-laptop")
}

// No cell with a sentence is squeezed into a column of one or two words.
func testTablesOnAPhone(t *testing.T, b *browser, address string) {
	b.window(390, 800)
	b.eachPage(address, func(page string) {
		assert.Empty(t, b.run(`[...document.querySelectorAll('td')]
			.filter(td => td.innerText.split(' ').length > 7 && td.offsetWidth < 140).map(td => td.innerText)`), page)
		assert.LessOrEqual(t, b.run(`document.documentElement.scrollWidth`), 390.0, page)
	})
	const snapshots, membership = "docs/chapters/08-snapshots.html", "docs/chapters/10-membership.html"
	b.show(address+"docs/chapters/03-commands.html", `figure:has([src$="figure8.svg"])`, "figure8-phone")
	b.show(address+snapshots, "h1", "chapter-8-phone")
	b.show(address+snapshots, "#installing-a-snapshot", "chapter-8-phone-check")
	b.show(address+snapshots, "#what-raft-adds", "chapter-8-phone-table")
	b.show(address+membership, "#the-configuration-in-a-snapshot", "chapter-10-phone-check")
	b.show(address+membership, "#joint-consensus-two-majorities", "chapter-10-phone-figure")
}
