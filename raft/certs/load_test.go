package certs_test

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/raft/certs"
)

const day = 24 * time.Hour

// authority makes a CA, and certificates for server 1, server 2 and the clients.
func authority(t *testing.T, ca, others time.Duration) (dir string) {
	t.Helper()
	dir = t.TempDir()
	_, err0 := certs.MakeCA(dir, ca)
	_, err1 := certs.MakeServer(dir, 1, []string{"db1"}, others)
	_, err2 := certs.MakeServer(dir, 2, []string{"db2"}, others)
	_, err3 := certs.MakeClient(dir, others)
	require.NoError(t, errors.Join(err0, err1, err2, err3))
	return dir
}

func read(t *testing.T, dir, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(dir, name))
	require.NoError(t, err)
	return string(text)
}

func replace(t *testing.T, dir, name, text string) {
	t.Helper()
	require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
}

func loaded(t *testing.T, dir, holder string) *tls.Config {
	t.Helper()
	config, err := certs.Load(dir, holder)
	require.NoError(t, err)
	return config
}

func TestCheckNamesWhatCannotWork(t *testing.T) {
	dir := authority(t, 10*day, day)
	require.NoError(t, certs.Check(dir, certs.Client))
	onWindows := "\uFEFF" + strings.ReplaceAll(read(t, dir, "server-1.pem"), "\n", "\r\n")
	replace(t, dir, "server-1.pem", onWindows)
	require.NoError(t, certs.Check(dir, certs.Server(1)))
	for want, text := range map[string]string{
		`the certificate of "server-2"`: read(t, dir, "server-2.pem"),
		`the certificate of "client"`:   read(t, dir, "client.pem"),
		"another CA":                    read(t, authority(t, 10*day, day), "server-1.pem"),
		"has expired":                   read(t, authority(t, 10*day, -day), "server-1.pem"),
	} {
		replace(t, dir, "server-1.pem", text)
		require.ErrorContains(t, certs.Check(dir, certs.Server(1)), want)
	}
}

// shorten lets the CA in dir end at another time, with the same key.
func shorten(t *testing.T, dir string, end time.Time) {
	t.Helper()
	ca, err := tls.LoadX509KeyPair(filepath.Join(dir, "ca.crt"), filepath.Join(dir, "ca.key"))
	require.NoError(t, err)
	ca.Leaf.NotAfter = end
	signed, err := x509.CreateCertificate(rand.Reader, ca.Leaf, ca.Leaf, ca.Leaf.PublicKey, ca.PrivateKey)
	require.NoError(t, err)
	replace(t, dir, "ca.crt", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: signed})))
}

func TestExpiryIsThatOfTheChain(t *testing.T) {
	dir := authority(t, 100*day, 50*day)
	config := loaded(t, dir, certs.Server(1))
	require.WithinDuration(t, time.Now().Add(50*day), certs.Expiry(config), time.Hour)
	for _, end := range []time.Time{time.Now().Add(day), time.Now().Add(-time.Minute)} {
		shorten(t, dir, end)
		require.WithinDuration(t, end, certs.Expiry(config), time.Second)
	}
	require.ErrorContains(t, certs.Check(dir, certs.Server(1)), "has expired")
	_, err := certs.MakeServer(dir, 3, []string{"db3"}, day)
	require.ErrorContains(t, err, "has expired")
	require.Zero(t, certs.Expiry(nil))
}

func TestHostsThatNoClientUsesAreRefused(t *testing.T) {
	dir := authority(t, day, day)
	for _, host := range []string{"", "db3:8080", "https://db3", "db3,db4", " db3", "server-1.raftkv", "*.raftkv"} {
		_, err := certs.MakeServer(dir, 3, []string{host}, day)
		require.ErrorContains(t, err, "invalid host", "%q", host)
	}
	_, err := certs.MakeServer(dir, 3, []string{"::1", "0.0.0.0", "*.example.com", "DB_3.example.com.", "server-3.raftkv"}, day)
	require.NoError(t, err)
}

func TestNewCANeedsNoRestart(t *testing.T) {
	dir, next := authority(t, day, day), authority(t, day, day)
	server, stolen := loaded(t, dir, certs.Server(1)), loaded(t, dir, certs.Client)
	accepts := func(client *tls.Config) error {
		here, there := net.Pipe()
		client = client.Clone()
		client.ServerName, client.RootCAs = "db1", loaded(t, dir, certs.Client).RootCAs
		go func() { _, _ = tls.Client(here, client).Read(make([]byte, 1)) }() // until the pipe is closed
		return errors.Join(tls.Server(there, server).Handshake(), there.Close())
	}
	require.NoError(t, accepts(stolen))
	require.Error(t, accepts(loaded(t, next, certs.Client)))
	for _, name := range []string{"ca.crt", "server-1.pem"} {
		replace(t, dir, name, read(t, next, name))
	}
	require.Error(t, accepts(stolen))
	require.NoError(t, accepts(loaded(t, next, certs.Client)))
}
