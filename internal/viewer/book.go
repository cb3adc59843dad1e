package viewer

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"net/http"
	"strings"
	"sync"
	"time"

	"raftkv/cmd/raftkv/page"
	"raftkv/internal/book"
)

// PlayerPath is where a viewer with the book serves the page that plays a run, as the static site does.
const PlayerPath = "/explore/"

// bookPath is the route of the book's files inside the handler. Package page answers for all files at the
// top, and checks the host of each request, so the book's requests pass through it under this name.
const bookPath = "/book/"

// route returns the path under which the handler knows a requested path.
func (v Viewer) route(path string) string {
	name, inPlayer := strings.CutPrefix(path, PlayerPath)
	name = strings.TrimPrefix(name, "/")
	isFirst := name == "" || name == "index.html"
	_, err := fs.Stat(page.Files, name)
	switch {
	case v.Book && !inPlayer && !strings.HasPrefix(name, "data/") && (isFirst || err != nil):
		return bookPath + name
	case isFirst: // the index.html of package page is the demo
		return "/explore.html"
	}
	return "/" + name
}

// bookHandler serves the book from memory. It reads the pages at the first request. The runs come from
// this server, so the book needs no WebAssembly, and only a run with a bug needs the go command.
func (v Viewer) bookHandler() http.HandlerFunc {
	render := sync.OnceValues(func() (*book.Book, error) { return v.bookWith(context.Background(), nil) })
	return func(w http.ResponseWriter, req *http.Request) {
		b, err := render()
		if err != nil {
			http.Error(w, "cannot render the book: "+err.Error(), http.StatusInternalServerError)
			return
		}
		name := strings.TrimPrefix(req.URL.Path, bookPath)
		if strings.HasSuffix(req.URL.Path, "/") {
			name += "index.html"
		}
		// A figure has its styles inside. Each page also has the stricter book.Policy in its head.
		w.Header().Set("Content-Security-Policy", book.Policy+"; style-src 'self' 'unsafe-inline'; frame-ancestors 'self'")
		data, err := b.File(name)
		if errors.Is(err, fs.ErrNotExist) {
			w.WriteHeader(http.StatusNotFound)
			_, _ = w.Write(b.NotFound(name)) // an error means that the browser has gone
			return
		} else if err != nil {
			http.Error(w, "cannot render the page: "+err.Error(), http.StatusInternalServerError)
			return
		}
		http.ServeContent(w, req, name, time.Time{}, bytes.NewReader(data))
	}
}
