package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net"
	"net/http"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"raftkv/internal/kv/exposure"
	"raftkv/internal/kv/setting"
	"raftkv/kvclient"
	"raftkv/raft"
	"raftkv/raft/certs"
)

const certsEnv = "RAFTKV_CERTS"

// certFlags say how a command and the servers know each other. Without certificates they talk
// only within one machine.
type certFlags struct {
	dir      string
	insecure bool
}

func (f *certFlags) addTo(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.dir, "certs", setting.Lookup("certs"), "use TLS with the certificates in this directory (see raftkv cert); can also be set with "+certsEnv)
	cmd.Flags().BoolVar(&f.insecure, "insecure", false, "allow connections to other machines without certificates")
}

// load returns the configuration of a certificate's holder, or nil without --certs. Then all
// addresses must be on this machine, or --insecure given.
func (f *certFlags) load(holder string, addresses ...string) (*tls.Config, error) {
	if f.dir != "" {
		config, err := certs.Load(f.dir, holder)
		if err != nil {
			return nil, refused("cannot use --certs %s: %v; %s", f.dir, err, certificateAdvice(err))
		}
		return config, nil
	}
	for _, address := range addresses {
		if exposure.Check(address, nil, f.insecure) != nil {
			return nil, refused("%s needs certificates: without them, anyone on that network can read and change all data; "+
				"use --certs (see raftkv cert), or --insecure", address)
		}
	}
	return nil, nil
}

// certificateAdvice returns the next step after an error of certs.Load.
func certificateAdvice(err error) string {
	_, ofTheSystem := errors.AsType[*fs.PathError](err)
	switch {
	case errors.Is(err, fs.ErrPermission):
		return "change the file's owner to " + thisUser() + ", and give that user access to its directory"
	case errors.Is(err, fs.ErrNotExist):
		return "copy or mount the file at that path, or create it with raftkv cert on the machine that has the CA"
	case ofTheSystem:
		return "check the path and the disk"
	}
	return "replace the file with one created by raftkv cert"
}

// checkCertificateEvery is how often a server looks at its files, which an operator can replace.
const checkCertificateEvery = 10 * time.Second

// watch logs why the holder's certificate cannot work: now, and until ctx ends whenever that changes.
// The server runs all the same, because it takes a better certificate without a restart.
func (f *certFlags) watch(ctx context.Context, holder string, logger *slog.Logger) {
	var last string
	check := func() {
		err := certs.Check(f.dir, holder)
		switch {
		case shortly(err) == last:
		case err != nil:
			logger.Error("the certificate of this server cannot work; replace the file", "err", err)
		default:
			logger.Info("the certificate of this server works")
		}
		last = shortly(err)
	}
	check()
	go func() {
		for {
			select {
			case <-time.After(checkCertificateEvery):
				check()
			case <-ctx.Done():
				return
			}
		}
	}()
}

// checkAdvertised logs if clients would refuse a server's certificate at the address that they are told.
func checkAdvertised(config *tls.Config, address string, logger *slog.Logger) {
	host, _, err := net.SplitHostPort(address)
	if leaf := leafOf(config); err == nil && leaf != nil && leaf.VerifyHostname(withoutZone(host)) != nil {
		logger.Warn("the certificate of this server does not have the address that clients are told; "+
			"make one that has it, or set --advertise-http", "host", host)
	}
}

// leafOf returns the certificate of a configuration from certs.Load, or nil for nil.
func leafOf(config *tls.Config) *x509.Certificate {
	if config == nil {
		return nil
	}
	own, _ := config.GetCertificate(nil) // it has no error
	return own.Leaf
}

// withoutZone returns fe80::1 for fe80::1%eth0. The zone names a network interface of the machine that
// dials, so it is not part of the address in a certificate.
func withoutZone(host string) string {
	host, _, _ = strings.Cut(host, "%")
	return host
}

// verifyWithoutZone is an option that lets a client with certificates reach an address with an IPv6
// zone. By itself, net/http looks for the address with its zone in the server's certificate.
func verifyWithoutZone(_ *kvclient.KVClient, transport *http.Transport) {
	transport.DialTLSContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		host, _, _ := net.SplitHostPort(address) // after an error, the dial fails too
		config := transport.TLSClientConfig.Clone()
		config.ServerName = withoutZone(host)
		dialer := tls.Dialer{NetDialer: &net.Dialer{Timeout: transport.TLSHandshakeTimeout}, Config: config}
		return dialer.DialContext(ctx, network, address)
	}
}

func certCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "cert",
		Short:   "Create TLS certificates",
		Example: examples("raftkv cert ca", "raftkv cert server 1 10.0.0.1 db1.example.com", "raftkv cert client"),
		Long: `Servers and clients authenticate each other with certificates. First create a
CA, then a certificate for each server, and one for the clients.

Give each server ca.crt and its own file, and each client ca.crt and client.pem.
Keep ca.key secret, because with it any machine can join the cluster.

For a server, give its id, followed by all the IP addresses and names that
clients use. No certificate outlasts its CA, and no file is ever overwritten.
Cert warns if a certificate is unusable, or if a host is not the address of a
machine, such as 0.0.0.0.`,
	}
	isGroup(cmd)
	cmd.AddCommand(
		makeCertCommand("ca", "Create the CA for a new cluster", cobra.NoArgs, 10*365,
			func(dir string, _ []string, valid time.Duration) (string, error) { return certs.MakeCA(dir, valid) }),
		makeCertCommand("server ID HOST…", "Create a server certificate for the hosts that clients connect to",
			cobra.MinimumNArgs(2), 5*365, func(dir string, args []string, valid time.Duration) (string, error) {
				id, err := strconv.ParseUint(trimmed(args[0]), 10, 64)
				if err != nil || id == 0 {
					return "", fmt.Errorf("invalid server %q; use a positive integer", args[0])
				}
				hosts := splitList(strings.Join(args[1:], " "))
				if len(hosts) == 0 {
					return "", errors.New("no host given; list the addresses that clients use")
				}
				for i, host := range hosts {
					// A URL has an IPv6 address in brackets. Clients compare a name without its last dot.
					hosts[i] = strings.TrimSuffix(withoutZone(strings.Trim(host, "[]")), ".")
				}
				return certs.MakeServer(dir, raft.ServerID(id), hosts, valid)
			}),
		makeCertCommand("client", "Create the client certificate", cobra.NoArgs, 5*365,
			func(dir string, _ []string, valid time.Duration) (string, error) { return certs.MakeClient(dir, valid) }),
	)
	return cmd
}

// warnOfNewCertificate names what keeps a certificate from working. leaf is nil if it cannot be loaded.
func warnOfNewCertificate(stderr io.Writer, dir, holder string, leaf *x509.Certificate) {
	if err := certs.Check(dir, holder); err != nil || leaf == nil {
		warn(stderr, "the certificate is unusable: %v", err)
		return
	}
	for _, host := range uselessHosts(leaf) {
		warn(stderr, "%s is not the address of a machine; if clients use an address that you have not listed, "+
			"remove %s.pem and create it again", host, filepath.Join(dir, holder))
	}
}

// onlyNumbers matches a mistyped IP address, or the id of another server.
var onlyNumbers = regexp.MustCompile(`^[\d.]+$`)

// uselessHosts returns the hosts in a certificate by which no other machine can reach a server.
func uselessHosts(leaf *x509.Certificate) (hosts []string) {
	for _, ip := range leaf.IPAddresses {
		if ip.IsUnspecified() || ip.IsMulticast() || ip.Equal(net.IPv4bcast) {
			hosts = append(hosts, ip.String())
		}
	}
	for _, name := range leaf.DNSNames {
		if onlyNumbers.MatchString(name) {
			hosts = append(hosts, name)
		}
	}
	return hosts
}

// maxDays are the 292 years that a time.Duration can hold.
const maxDays = 106_751

func makeCertCommand(use, short string, args cobra.PositionalArgs, days int, make func(dir string, args []string, valid time.Duration) (string, error)) *cobra.Command {
	var dir string
	cmd := &cobra.Command{
		Use:   use,
		Short: short,
		Args:  args,
		RunE: func(cmd *cobra.Command, args []string) error {
			if days <= 0 || days > maxDays {
				return refused("invalid --days %d; use 1 to %d", days, maxDays)
			}
			valid := time.Duration(days) * 24 * time.Hour
			file, err := make(dir, args, valid)
			switch {
			case errors.Is(err, fs.ErrExist) && cmd.Name() == "ca":
				return refused("no certificate was created: %v; keep that file, because its cluster's certificates depend on it. "+
					"To create another CA, pass a new directory to --certs", err)
			case errors.Is(err, fs.ErrExist):
				return refused("no certificate was created: %v; to create a new one, remove that file first", err)
			case errors.Is(err, fs.ErrNotExist):
				return refused("no certificate was created: %v; put your cluster's ca.crt and ca.key in %s, or correct --certs. "+
					"For a new cluster, first create the CA with `raftkv cert ca`", err, dir)
			case err != nil:
				return refused("no certificate was created: %v", err)
			}
			end, note := time.Now().Add(valid), ""
			if holder, ok := strings.CutSuffix(filepath.Base(file), ".pem"); ok {
				config, err := certs.Load(dir, holder)
				if err == nil && end.Sub(certs.Expiry(config)) > time.Hour {
					end, note = certs.Expiry(config), ", when its CA ends"
				}
				warnOfNewCertificate(cmd.ErrOrStderr(), dir, holder, leafOf(config))
			}
			fmt.Fprintf(cmd.OutOrStdout(), "%s: valid until %s%s\n", file, end.Local().Format(time.DateOnly), note)
			return nil
		},
	}
	cmd.Flags().StringVar(&dir, "certs", "certs", "directory that holds the CA and receives the new certificates")
	cmd.Flags().IntVar(&days, "days", days, "how many days the certificate stays valid")
	return changing(cmd)
}
