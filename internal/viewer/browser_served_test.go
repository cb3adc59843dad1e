//go:build browser

package viewer

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// The book that raftlab explore serves plays its figures beside the text, and a link to a run still works at the top.
func TestBrowserServedBook(t *testing.T) {
	handler, err := Viewer{Root: repository.Root, Book: true}.Handler()
	require.NoError(t, err)
	address := serve(t, handler)
	b := open(t, address)
	newPerson(b, 1366, 768)
	b.await(`document.querySelector('#Election circle')`)
	b.visit(address + "/docs/chapters/02-elections.html")
	b.await(`document.readyState === 'complete'`)
	b.click("figure a.play")
	b.await(`document.querySelector('iframe')?.contentDocument?.querySelector('#lanes .lane')`)
	b.picture("book-chapter2-player")

	// A frame, because the page that waits must outlive the redirection.
	b.run(`document.querySelector('iframe').src = '/#lesson=1'`)
	b.await(`document.querySelector('iframe').contentDocument?.querySelector('#lessons')?.value === '1'`)

	b.visit(address + "/docs/chapters/no/such.html")
	require.Equal(t, "Page not found", b.text("h1"))
	b.picture("not-found")
	b.clickAway(`main a[href$="02-elections.html"]`)
	require.Contains(t, b.text("h1"), "Leader election")

	b.visit(address + PlayerPath)
	b.awaitPicture()
	require.Equal(t, "Drop the response", b.text("main .main"))
	b.click("#suggested")
	b.await(`mine.orders.length === 2`)
	require.Equal(t, "Next ▶", b.text("main .main"))
	require.Equal(t, false, b.run(`$('book').hidden`))
}
