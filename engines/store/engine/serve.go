package engine

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"raftkv/internal/kv/daemon"
	"raftkv/internal/kv/exposure"
	"raftkv/internal/kv/hostport"
	"raftkv/internal/kv/memory"
	"raftkv/internal/kv/release"
	"raftkv/internal/kv/setting"
	"raftkv/kvservice"
	"raftkv/raft/certs"
)

// help is the help of a program. The argument is the program's name.
const help = `%[1]s runs a server of the raftkv store on another consensus engine.

Commands:
  serve     Run one server
  health    Ask one server whether it is ready, or live
  version   Print the version

Use "%[1]s serve --help" for the flags. To read and write keys, use the program raftkv:

  raftkv put greeting hello --endpoints 127.0.0.1:8080
`

// Main runs the command serve until SIGINT or SIGTERM, or the command health. Define the engine's
// own flags before the call; each gets a RAFTKV_… variable. prepare completes config when the flags
// have been read. Health checks are answered while it runs.
func Main(config *kvservice.NodeConfig, prepare func(context.Context) error) {
	program := strings.TrimSuffix(filepath.Base(os.Args[0]), ".exe")
	if len(os.Args) == 2 && slices.Contains([]string{"--version", "-version", "-v", "version"}, os.Args[1]) {
		fmt.Println(release.Line(program))
		return
	}
	if len(os.Args) == 2 && slices.Contains([]string{"--help", "-help", "-h", "help"}, os.Args[1]) {
		fmt.Printf(help, program)
		return
	}
	var f serveFlags
	var err error
	switch {
	case len(os.Args) > 1 && os.Args[1] == "serve":
		err = f.serve(config, prepare)
	case len(os.Args) > 1 && os.Args[1] == "health":
		err = health(config.ID, os.Args[2:])
	default:
		err = errors.New("the only commands are serve and health (see serve --help); use raftkv for all others")
	}
	if err != nil {
		f.logFormat.Print(os.Stderr, slog.LevelError, filepath.Base(os.Args[0])+": "+f.variables.Explain(err.Error()))
		os.Exit(1)
	}
}

// List reads the value of a flag whose items are separated by commas, spaces or line ends.
func List(text string) []string { return setting.List(text) }

// serveFlags are the flags that all engines have, beside those in the configuration.
type serveFlags struct {
	certs       string
	insecure    bool
	metricsHTTP string
	memory      string
	logLevel    slog.Level
	logFormat   daemon.LogFormat
	variables   setting.Variables
}

func (f *serveFlags) define(config *kvservice.NodeConfig) {
	flag.StringVar(&config.HTTPAddr, "http", daemon.DefaultHTTP, "address for clients, host:port")
	flag.StringVar(&config.AdvertiseHTTP, "advertise-http", "", "address that clients are told, if it is not --http")
	flag.Func("hosts", "further names by which clients reach this server, with commas and without ports", func(names string) error {
		config.Hosts = append(config.Hosts, List(names)...)
		return nil
	})
	flag.StringVar(&f.certs, "certs", "", "directory with the files of raftkv cert")
	flag.BoolVar(&f.insecure, "insecure", false, "serve other machines without certificates")

	// If an engine has a flag with one of these names, its own flag counts.
	var optional flag.FlagSet
	optional.StringVar(&f.metricsHTTP, "metrics-http", "", daemon.MetricsHTTPUsage)
	optional.StringVar(&f.memory, "memory", "", memory.Usage)
	optional.TextVar(&f.logLevel, "log-level", slog.LevelInfo, daemon.LogLevelUsage)
	optional.TextVar(&f.logFormat, "log-format", daemon.Text, daemon.LogFormatUsage)
	optional.VisitAll(func(o *flag.Flag) {
		if flag.Lookup(o.Name) == nil {
			flag.Var(o.Value, o.Name, o.Usage)
		}
	})
}

// check refuses wrong addresses, and loads the certificates.
func (f *serveFlags) check(config *kvservice.NodeConfig) (err error) {
	for name, address := range map[string]string{"--http": config.HTTPAddr, "--raft": config.RaftAddr, "--metrics-http": f.metricsHTTP} {
		if _, _, err := hostport.Split(address); err != nil && address != "" {
			return fmt.Errorf("invalid %s %q; use host:port", name, address)
		}
	}
	if f.certs != "" {
		if config.TLS, err = certs.Load(f.certs, certs.Server(config.ID)); err != nil {
			return fmt.Errorf("cannot use --certs %s: %w", f.certs, err)
		}
		return nil
	}
	config.Insecure = config.Insecure || f.insecure
	for _, address := range []string{config.HTTPAddr, config.RaftAddr} {
		if exposure.Check(address, config.TLS, config.Insecure) != nil {
			return fmt.Errorf("other machines could read and change all data at %q; use --certs or --insecure", address)
		}
	}
	return nil
}

func (f *serveFlags) serve(config *kvservice.NodeConfig, prepare func(context.Context) error) (err error) {
	f.define(config)
	if f.variables, err = readFlags(os.Args[2:]); err != nil {
		return err
	}
	if err := f.check(config); err != nil {
		return err
	}
	limit, err := memory.Choose(f.memory)
	if err != nil {
		return err
	}
	if f.memory == "" && config.MemoryBytes != 0 {
		limit = memory.Limit{} // the engine's program has chosen the limit of the state itself
	} else {
		config.MemoryBytes = limit.State()
	}
	limit.Keep()
	config.Logger = f.logFormat.Logger(os.Stderr, f.logLevel)
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	monitor, err := kvservice.NewMonitor(config, f.metricsHTTP)
	if err != nil {
		return err
	}
	defer monitor.Close()
	progress := &daemon.Progress{Out: os.Stdout, Format: f.logFormat, Monitor: monitor}
	address, listener := config.HTTPAddr, config.HTTPListener
	if err := prepare(daemon.WithProgress(ctx, progress)); ctx.Err() != nil {
		return nil // a signal is no failure
	} else if err != nil {
		return err
	}
	if config.HTTPAddr != address && config.HTTPListener == listener {
		config.HTTPListener = nil // prepare has chosen another address
	}
	node, err := kvservice.Start(*config)
	if err != nil {
		return err
	}
	if config.MemoryBytes == limit.State() {
		limit.Log(config.Logger)
	}
	progress.Serving(*config, node)
	select {
	case <-ctx.Done():
	case <-node.Done():
	}
	stop() // a second signal ends the process at once
	return node.Stop()
}
