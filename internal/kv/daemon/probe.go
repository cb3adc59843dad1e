package daemon

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"raftkv/internal/kv/hostport"
	"raftkv/internal/kv/setting"
	"raftkv/raft"
	"raftkv/raft/certs"
)

// ProbeHelp is the help text of the subcommand "health".
const ProbeHelp = `Health asks one server whether it is ready for clients (/readyz), or with --live
whether its process is alive (/livez). The exit code is 0 if so, and
otherwise 1.

Without ADDRESS, it uses RAFTKV_METRICS_HTTP or else RAFTKV_HTTP, the same
variables as serve, so it needs no argument inside the server's container.`

// Probe asks one server for its health.
type Probe struct {
	// ID is the server id, for a server binary that has no flag --id. If it is 0, RAFTKV_ID is used.
	ID raft.ServerID

	live    bool
	certs   string
	timeout time.Duration
}

// AddFlags defines the flags of the command.
func (p *Probe) AddFlags(flags *flag.FlagSet) {
	flags.BoolVar(&p.live, "live", false, "ask whether the process is alive, not whether the server is ready")
	flags.StringVar(&p.certs, "certs", setting.Lookup("certs"),
		"directory with certificates, for an ADDRESS without http://; can also be set with "+setting.Variable("certs"))
	flags.DurationVar(&p.timeout, "timeout", 3*time.Second, "how long to wait for a response")
}

// Ask returns nil if the server is healthy. address is host:port, a URL, or "" for the server that the
// RAFTKV_ environment variables describe. Ask does not retry, because a supervisor counts the failures
// itself.
func (p *Probe) Ask(ctx context.Context, address string) error {
	if p.timeout <= 0 {
		return fmt.Errorf("invalid --timeout %v; use a positive duration", p.timeout)
	}
	server, security, err := p.find(setting.Trim(address))
	if err != nil {
		return err
	}
	path, healthy := "readyz", "ready"
	if p.live {
		path, healthy = "livez", "live"
	}
	ctx, cancel := context.WithTimeout(ctx, p.timeout)
	defer cancel()
	code, line, err := get(ctx, server.JoinPath(path), security)
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		return fmt.Errorf("no response from %s within %v", server, p.timeout)
	case err != nil && security != nil:
		return fmt.Errorf("no response from %s: %w; if that is the --metrics-http address, prefix it with http://", server, err)
	case err != nil:
		return fmt.Errorf("no response from %s: %w", server, err)
	case code == http.StatusServiceUnavailable:
		return fmt.Errorf("the server at %s is not %s: %s", server, healthy, line)
	case code != http.StatusOK || line != "ok":
		return fmt.Errorf("%s does not respond like a raftkv server: HTTP status %d, %.80q", server, code, line)
	}
	return nil
}

// find returns the URL to ask, and the TLS configuration for it. A nil configuration means that no
// certificates are used.
func (p *Probe) find(address string) (*url.URL, *tls.Config, error) {
	source, own := "address", address == ""
	scheme := "http"
	if p.certs != "" {
		scheme = "https"
	}
	switch endpoints := setting.List(setting.Lookup("endpoints")); {
	case !own:
	case setting.Lookup("metrics-http") != "":
		source, address, scheme = setting.Variable("metrics-http"), setting.Lookup("metrics-http"), "http"
	case setting.Lookup("http") != "", setting.Lookup("id") != "", len(endpoints) == 0:
		source, address = setting.Variable("http"), cmp.Or(setting.Lookup("http"), DefaultHTTP)
	case len(endpoints) == 1: // the variables describe a client, not a server
		source, address, own = setting.Variable("endpoints"), endpoints[0], false
	default:
		return nil, nil, fmt.Errorf("%s lists %d servers, but health checks only one; choose it: health %s",
			setting.Variable("endpoints"), len(endpoints), endpoints[0])
	}
	server, ok := parseServer(scheme, address)
	if !ok {
		return nil, nil, fmt.Errorf("invalid %s %q; use host:port", source, address)
	}
	if server.Scheme == "http" || p.certs == "" {
		return server, nil, nil
	}
	security, err := p.loadCertificate(own)
	if err == nil && security.ServerName == "" {
		security.ServerName, _, _ = strings.Cut(server.Hostname(), "%") // a certificate cannot contain an IPv6 zone
	}
	return server, security, err
}

// parseServer parses an address. If its host is empty or a wildcard such as 0.0.0.0, the result has the
// loopback address.
func parseServer(scheme, address string) (_ *url.URL, ok bool) {
	if !strings.Contains(address, "://") {
		address = scheme + "://" + address
	}
	u, err := url.Parse(hostport.InURL(address))
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || strings.Trim(u.Path, "/") != "" || strings.ContainsAny(address, "?#") {
		return nil, false
	}
	if port, err := strconv.ParseUint(u.Port(), 10, 16); err != nil || port == 0 {
		return nil, false
	}
	if host := u.Hostname(); host == "" || net.ParseIP(host).IsUnspecified() {
		u.Host = net.JoinHostPort("127.0.0.1", u.Port())
	}
	return u, true
}

// loadCertificate returns the TLS configuration of the probe. The parameter own is true if the probe
// asks the server that the environment variables describe. If the server id is known, the probe uses
// that server's certificate when own is true, and also when there is no client.pem, as is usual on a
// server's machine. Otherwise it uses client.pem.
func (p *Probe) loadCertificate(own bool) (*tls.Config, error) {
	id := p.ID
	if text := setting.Lookup("id"); text != "" && id == 0 {
		n, err := strconv.ParseUint(setting.Decimal(text), 0, 64)
		if err != nil || n == 0 {
			return nil, fmt.Errorf("invalid %s %q; use a positive integer", setting.Variable("id"), text)
		}
		id = raft.ServerID(n)
	}
	security, err := certs.Load(p.certs, certs.Client)
	if id != 0 && (own || errors.Is(err, fs.ErrNotExist)) {
		security, err = certs.Load(p.certs, certs.Server(id))
	}
	if err != nil {
		return nil, fmt.Errorf("cannot use the certificates in %s: %w; correct --certs or %s", p.certs, err, setting.Variable("certs"))
	}
	if id != 0 && own {
		security.ServerName = certs.ServerName(id) // the server's certificate need not list the loopback address
	}
	return security, nil
}

// get returns the status and the first line of an answer. It uses no proxy and follows no redirect.
func get(ctx context.Context, u *url.URL, security *tls.Config) (code int, line string, err error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, u.String(), nil)
	if err != nil {
		return 0, "", err
	}
	answer, err := (&http.Transport{TLSClientConfig: security, DisableKeepAlives: true}).RoundTrip(request)
	if err != nil {
		return 0, "", err
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(io.LimitReader(answer.Body, 4<<10))
	line, _, _ = strings.Cut(string(body), "\n")
	return answer.StatusCode, line, err
}
