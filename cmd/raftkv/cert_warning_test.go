package main

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"log/slog"
	"os"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/raft/certs"
)

func TestUselessHostIsNamed(t *testing.T) {
	s := newShell(t)
	require.Zero(t, s.run("cert", "ca", "--certs", s.dir).code)
	id := 0
	for host, useless := range map[string]bool{
		"0.0.0.0": true, "[::]": true, "224.0.0.1": true, "255.255.255.255": true, "10.0.0.256": true, "010.0.0.1": true, "2": true,
		"10.0.0.1": false, "::1": false, "db1": false, "1.db": false,
	} {
		id++
		got := s.run("cert", "server", strconv.Itoa(id), host, "--certs", s.dir)
		require.Zero(t, got.code, got.stderr)
		require.Equal(t, useless, got.stderr != "", "%s: %s", host, got.stderr)
	}
}

// The CA was made on a machine whose clock is a day ahead.
func TestCertificateOfAFutureCAIsNamed(t *testing.T) {
	s := newShell(t)
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	require.NoError(t, err)
	ca := &x509.Certificate{
		NotBefore: time.Now().AddDate(0, 0, 1), NotAfter: time.Now().AddDate(1, 0, 0), IsCA: true, BasicConstraintsValid: true,
	}
	ca.Subject.CommonName = "CA"
	signed, err := x509.CreateCertificate(rand.Reader, ca, ca, key.Public(), key)
	require.NoError(t, err)
	private, err := x509.MarshalPKCS8PrivateKey(key)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(s.path("ca.crt"), pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: signed}), 0o600))
	require.NoError(t, os.WriteFile(s.path("ca.key"), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private}), 0o600))
	require.Contains(t, s.run("cert", "client", "--certs", s.dir).stderr, "not yet valid")
}

func TestAdvertisedAddressMustBeInTheCertificate(t *testing.T) {
	s := newShell(t)
	require.Zero(t, s.run("cert", "ca", "--certs", s.dir).code)
	require.Zero(t, s.run("cert", "server", "1", "10.0.0.1", "db1.example.com.", "--certs", s.dir).code)
	config, err := certs.Load(s.dir, certs.Server(1))
	require.NoError(t, err)
	for address, missing := range map[string]bool{"10.0.0.1:80": false, "db1.example.com:80": false, "10.0.0.2:80": true, "db1:80": true} {
		var log bytes.Buffer
		checkAdvertised(config, address, slog.New(slog.NewTextHandler(&log, nil)))
		require.Equal(t, missing, log.Len() > 0, address)
	}
	checkAdvertised(nil, "db1:80", nil) // a server without certificates logs nothing
}
