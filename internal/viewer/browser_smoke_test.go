//go:build browser

package viewer

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// TestBrowserSmoke opens each kind of page and takes one step there. As in all browser tests, an error in a script
// fails the test. It is part of the default set of .ci/run, so keep it short.
func TestBrowserSmoke(t *testing.T) {
	handler, err := Viewer{Root: repository.Root, Book: true}.Handler()
	require.NoError(t, err)
	book := serve(t, handler)

	t.Run("demo", func(t *testing.T) {
		b := open(t, startDemo(t))
		b.hasLoadedItsFiles()
		b.await(`document.querySelector('#names .leader')`)
		b.click("#ask .main")
		b.await(`$('logs').textContent.includes('basket') && !$('again').disabled`)
	})
	t.Run("player", func(t *testing.T) {
		b := open(t, book+PlayerPath+"#part=part2&from=0")
		b.hasLoadedItsFiles()
		b.awaitPicture()
		before := b.text("#said")
		b.click("#next")
		b.await(`!way`)
		require.NotEqual(t, before, b.text("#said"))
	})
	t.Run("book", func(t *testing.T) {
		b := open(t, book)
		b.hasLoadedItsFiles()
		b.await(`document.querySelector('#Election circle')`)
		b.visit(book + "/docs/chapters/02-elections.html")
		b.hasLoadedItsFiles()
		b.press("/", "v", "o", "t", "e")
		b.await(`document.querySelector('#found a')`)
	})
}

// hasLoadedItsFiles checks that no script or style sheet is missing, because that by itself throws no exception.
func (b *browser) hasLoadedItsFiles() {
	b.await(`document.readyState === 'complete'`)
	require.Empty(b.t, b.run(`performance.getEntriesByType('resource')
		.filter(file => /\.(js|css)$/.test(file.name) && file.responseStatus !== 200)
		.map(file => file.name)`), "files that did not load")
}
