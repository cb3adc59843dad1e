// Package daemon has the code for running a server under a supervisor, such as systemd or Kubernetes.
// `raftkv serve` shares it with the servers in the folder engines, which run the same store on etcd or
// on another Raft library. There are three types here:
//
//   - [LogFormat] is the value of the flag --log-format.
//   - [Progress] tells the operator and /readyz what a starting server waits for.
//   - [Probe] implements the subcommand "health".
package daemon

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"strings"

	"raftkv/internal/kv/setting"
	"raftkv/kvservice"
)

// The help for the flags that all servers have.
const (
	LogFormatUsage   = "log `format`: text or json (one object per line)"
	LogLevelUsage    = "lowest `level` to log: debug (every request), info, warn or error"
	MetricsHTTPUsage = "second address, host:port, that serves only /livez, /readyz and /metrics; plain HTTP, no certificate"
	VariablesHelp    = `Each flag can also be set with an environment variable: RAFTKV_LOG_LEVEL for
--log-level, and so on. The flag takes precedence.`
)

// UnsafeNoDirSyncUsage describes the flag of the servers that have a data directory.
const UnsafeNoDirSyncUsage = "start even if the file system of --data cannot sync directories, " +
	"so that a power failure can lose acknowledged writes"

// DefaultHTTP is where a server listens for clients without --http.
const DefaultHTTP = "127.0.0.1:8080"

// LogFormat is the format of all that a server prints.
type LogFormat string

// The values of LogFormat.
const (
	Text LogFormat = "text"
	JSON LogFormat = "json"
)

// MarshalText implements encoding.TextMarshaler.
func (f LogFormat) MarshalText() ([]byte, error) { return []byte(f), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (f *LogFormat) UnmarshalText(text []byte) error {
	format := LogFormat(setting.Trim(string(text)))
	if format != Text && format != JSON {
		return errors.New("use text or json")
	}
	*f = format
	return nil
}

// Logger returns a logger that writes to w in this format, and drops the events below the given level.
func (f LogFormat) Logger(w io.Writer, level slog.Level) *slog.Logger {
	options := &slog.HandlerOptions{Level: level}
	if f == JSON {
		return slog.New(slog.NewJSONHandler(w, options))
	}
	return slog.New(slog.NewTextHandler(w, options))
}

// Print writes a line that bypasses the log, so that no --log-level hides it. In the text format it
// writes the bare line. In the JSON format the line looks like a log record, because a supervisor
// collects both in one stream.
func (f LogFormat) Print(w io.Writer, level slog.Level, line string) {
	if f == JSON {
		f.Logger(w, level).Log(context.Background(), level, line)
		return
	}
	_, _ = fmt.Fprintln(w, line) // a server keeps running if nothing reads its output
}

// Lines returns a writer that gives each write to Print, as one line.
func (f LogFormat) Lines(w io.Writer) io.Writer { return lines{f, w} }

type lines struct {
	format LogFormat
	out    io.Writer
}

func (l lines) Write(line []byte) (int, error) {
	l.format.Print(l.out, slog.LevelInfo, strings.TrimSuffix(string(line), "\n"))
	return len(line), nil
}

// Progress reports the steps of a server's start. Only one goroutine can use it.
type Progress struct {
	Out     io.Writer
	Format  LogFormat
	Monitor *kvservice.Monitor

	last string
}

type progressKey struct{}

// WithProgress returns a context that carries p. The start-up code of the servers in the folder engines
// receives only a context, and gets the Progress from it.
func WithProgress(ctx context.Context, p *Progress) context.Context {
	return context.WithValue(ctx, progressKey{}, p)
}

// ProgressOf returns the Progress of a context from WithProgress.
func ProgressOf(ctx context.Context) *Progress { return ctx.Value(progressKey{}).(*Progress) }

// Say prints a line, unless it is the same as the previous line.
func (p *Progress) Say(line string) {
	if line != p.last {
		p.last = line
		p.Format.Print(p.Out, slog.LevelInfo, line)
	}
}

// Waiting is like Say, and also makes /readyz report the line as the reason why the server is not
// ready.
func (p *Progress) Waiting(line string) {
	p.Monitor.Waiting(line)
	p.Say(line)
}

// AwaitFounding calls kvservice.AwaitFounding, which waits for the other servers of a new cluster.
// Meanwhile it reports which servers are missing.
func (p *Progress) AwaitFounding(ctx context.Context, config *kvservice.NodeConfig) error {
	return kvservice.AwaitFounding(ctx, config, func(listens net.Addr, reasons string) {
		p.Waiting(fmt.Sprintf("founding: server %d at %s waits for all servers of --cluster: %s", config.ID, listens, reasons))
	})
}

// Serving prints that clients can connect, and at which addresses the server listens.
func (p *Progress) Serving(config kvservice.NodeConfig, node *kvservice.Node) {
	scheme := "http"
	if config.TLS != nil {
		scheme = "https"
	}
	line := fmt.Sprintf("serving: server %d, clients at %s://%s, servers at %s", config.ID, scheme, node.HTTPAddr(), node.RaftAddr())
	if second := p.Monitor.MetricsAddr(); second != "" {
		line += ", health checks and metrics at http://" + second
	}
	p.Say(line)
}
