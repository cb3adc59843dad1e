package page

import (
	"embed"
	"io/fs"
	"net"
	"net/http"
)

//go:embed files/*.html files/*.css files/*.js
var files embed.FS

// Files are the files of the page.
var Files, _ = fs.Sub(files, "files") // the name is valid, so there is no error

// policy lets the page load only what comes from its own server.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src data:; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'self'"

// foreignHost is the answer to a request for another host name.
const foreignHost = `This page answers only under an IP address or as localhost, so that other sites cannot reach it.

If it runs on this machine, open the address that the program has printed. If your browser uses an HTTP proxy, exclude 127.0.0.1 and localhost from it.
If it runs on a remote machine, forward its port with "ssh -L PORT:127.0.0.1:PORT MACHINE", and open http://127.0.0.1:PORT. PORT is the port in the printed address.
If a reverse proxy stands in front of it, let the proxy send the header "Host: 127.0.0.1:PORT".`

// Handler serves the page at /, and lets orders handle everything else. source is the script that
// brings the frames: live.js or explore.js.
//
// Other web pages cannot reach the page. If the name of one leads to this address, the Host header
// shows that. And the browser says where a POST comes from.
func Handler(source string, orders http.Handler) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("/", orders)
	mux.Handle("GET /{file}", http.FileServerFS(Files))
	mux.Handle("GET /{$}", http.FileServerFS(Files))
	mux.HandleFunc("GET /source.js", func(w http.ResponseWriter, req *http.Request) { http.ServeFileFS(w, req, Files, source) })
	own := http.NewCrossOriginProtection().Handler(mux)
	return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		switch {
		case !isAddress(req.Host):
			http.Error(w, foreignHost, http.StatusForbidden)
		case req.Method == http.MethodPost && req.Header.Get("Content-Type") != "application/json":
			http.Error(w, "send JSON, with Content-Type: application/json", http.StatusUnsupportedMediaType)
		default:
			w.Header().Set("Content-Security-Policy", policy)
			w.Header().Set("X-Content-Type-Options", "nosniff")
			w.Header().Set("Cache-Control", "no-store")
			own.ServeHTTP(w, req)
		}
	})
}

// isAddress reports whether a Host header has an IP address or localhost.
func isAddress(host string) bool {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	return host == "localhost" || net.ParseIP(host) != nil
}
