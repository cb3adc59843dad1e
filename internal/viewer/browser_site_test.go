//go:build browser

package viewer

import (
	"fmt"
	"net/http"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/internal/explore"
)

// leave does something that leads to another page, and waits for that page.
func (b *browser) leave(act func()) {
	before := b.navigations
	act()
	for b.navigations == before {
		b.read()
	}
	b.await(`document.readyState === 'complete'`)
}

func (b *browser) visit(address string) {
	b.leave(func() { b.call("Page.navigate", object{"url": address}, nil) })
}

// clickAway clicks a link. It first waits until the browser has drawn the link at one place for ten frames,
// because on a busy machine a click right after the scrolling can miss.
func (b *browser) clickAway(selector string) {
	b.run(`(async link => {
		for (let top, still = 0; still < 10;) {
			link.scrollIntoView({ block: 'center' })
			await new Promise(requestAnimationFrame)
			const now = link.getBoundingClientRect().top
			still = now === top ? still + 1 : 0
			top = now
		}
	})(document.querySelector(%q))`, selector)
	b.leave(func() { b.click(selector) })
}

// The site works below any URL path of a static file server.
func TestBrowserSite(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, repository.WriteSite(t.Context(), filepath.Join(dir, "site")))
	address := serve(t, http.FileServer(http.Dir(dir))) + "/site/"
	const elections, exactlyOnce = "docs/chapters/02-elections.html", "docs/chapters/07-exactly-once.html"
	const play = `.play[href*="lesson=7"]`

	t.Run("lessons", func(t *testing.T) {
		p := newPerson(open(t, address+"explore/"), 1366, 768)
		p.awaitPicture()
		// A timer of a program that has ended must not fire. Here it would do so at once, and throw.
		p.run(`{ const later = setTimeout; setTimeout = (f, ms) => later(f, Math.min(ms, 150)) }`)
		for _, n := range []int{7, 8, 12, 14, 15, 17, 18} { // the store, the parts, and each bug
			p.run(`location.hash = 'lesson=%d'`, n)
			p.await(fmt.Sprintf(`!loading && $('task').innerText === %q`, explore.LessonNumbered(n).Task))
			p.solve()
		}
	})

	t.Run("laptop", func(t *testing.T) {
		b := open(t, address)
		b.window(1366, 768)
		b.picture("site-first-page")
		b.clickAway(`.chapters a[href$="` + elections + `"]`)
		title := b.text("h1")
		b.picture("site-chapter-2")
		b.clickAway(`[rel=next]`)
		require.NotEqual(t, title, b.text("h1"))
		b.clickAway(`[rel=prev]`)
		require.Equal(t, title, b.text("h1"))
		b.run(`document.querySelector('.quoted').scrollIntoView({ block: 'center' })`)
		b.picture("site-chapter-2-code")
		b.clickAway(`.quoted a[href*="#L"]`)
		require.Regexp(t, `^(func|type|const|var|\t)`, b.text(":target"))
		b.picture("site-source")

		b.press("/", "q", "q", "z", "z")
		b.await(`$('found').innerText.includes('No page')`)
		b.run(`$('search').select()`)
		b.call("Input.insertText", object{"text": "exactly once"}, nil)
		b.await(`$('found').querySelector('mark')`)
		b.picture("site-search")
		b.clickAway(`#found a[href*="` + exactlyOnce + `"]`)

		b.visit(address + exactlyOnce + "?again")
		b.picture("site-chapter-7")
		b.click(play)
		b.await(`frames[0]?.document.getElementById('task')?.textContent.includes('Drop the response')`)
		require.Equal(t, true, b.run(`{ const box = document.querySelector(%q).getBoundingClientRect(); box.top > 0 && box.top < innerHeight && box.right < innerWidth / 2 }`, play))
		b.picture("site-player")
		require.Equal(t, "IFRAME", b.run(`document.activeElement.tagName`))
		b.click("#close")
		require.Equal(t, 0.0, b.run(`frames.length`))
		require.Equal(t, true, b.run(`document.activeElement.matches(%q)`, play))
		b.press("Enter")
		b.await(`frames[0]?.document.readyState === 'complete' && frames[0].document.getElementById('task')?.textContent`)
		b.press("Escape")
		b.await(fmt.Sprintf(`!frames.length && document.activeElement.matches(%q)`, play))
		b.call("Emulation.setEmulatedMedia", object{"features": []object{{"name": "prefers-color-scheme", "value": "dark"}}}, nil)
		b.run(`document.querySelector('figure')?.scrollIntoView()`)
		b.picture("site-dark")
	})

	t.Run("phone", func(t *testing.T) {
		b := open(t, address)
		b.window(390, 740)
		chapters, _ := b.run(`[...$('contents').querySelector('ul').children].map(li => li.firstChild.href)`).([]any)
		require.Greater(t, len(chapters), 12)
		chapters = append(chapters, address+"readme.html")
		for _, chapter := range chapters {
			b.visit(fmt.Sprint(chapter))
			require.LessOrEqual(t, b.run(`document.documentElement.scrollWidth`), 390.0, chapter)
			require.Equal(t, true, b.run(`[...document.images].every(i => i.naturalWidth)`), "%s has a broken picture", chapter)
		}
		b.click("#menu")
		b.picture("site-phone-contents")
		b.clickAway(`#contents a[href$="` + exactlyOnce + `"]`)
		b.picture("site-phone")
		b.run(`document.querySelector('figure')?.scrollIntoView()`)
		b.picture("site-phone-picture")
		b.clickAway(play)
		b.awaitPicture()
		b.clickAway("#book")
		require.Contains(t, b.run(`location.href`), exactlyOnce)
	})
}
