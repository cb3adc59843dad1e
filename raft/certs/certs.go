// Package certs makes and loads the certificates by which the servers and clients of a
// cluster know each other.
//
// They are files of one directory:
//
//	ca.crt        the certificate of the cluster's CA; every server and client needs it
//	ca.key        its key; only needed to make more certificates
//	server-1.pem  certificate and key of server 1
//	client.pem    certificate and key of all clients
package certs

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"raftkv/internal/kv/disk"
	"raftkv/raft"
)

// Client is the holder of client.pem, for Load.
const Client = "client"

// Server is the holder of a server's file, for Load.
func Server(id raft.ServerID) string { return fmt.Sprintf("server-%d", id) }

// ServerName is the name by which the other servers know a server. It stands in the
// certificate, and no client has such a name. It is no address, because servers move.
func ServerName(id raft.ServerID) string { return Server(id) + nameSuffix }

const nameSuffix = ".raftkv"

// clockSkew is how long a certificate is valid before it is made, because the clocks of two
// machines differ.
const clockSkew = time.Hour

// MakeCA makes a new CA in dir. Like the other functions it creates dir if needed, never
// overwrites a file, and returns the file that it has written.
func MakeCA(dir string, valid time.Duration) (file string, err error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	key, err := newKey()
	if err != nil {
		return "", err
	}
	ca := newCertificate("raftkv CA", valid)
	ca.IsCA, ca.BasicConstraintsValid, ca.KeyUsage = true, true, x509.KeyUsageCertSign
	signed, err := x509.CreateCertificate(rand.Reader, ca, ca, key.Public(), key)
	if err != nil {
		return "", err
	}
	file = filepath.Join(dir, "ca.crt")
	if err := write(file, 0o644, signed, nil); err != nil {
		return "", err
	}
	if err := write(filepath.Join(dir, "ca.key"), 0o600, nil, key); err != nil {
		os.Remove(file) // they belong together
		return "", err
	}
	return file, nil
}

// MakeServer makes the certificate of a server. hosts are the names and IP addresses at
// which clients reach it.
func MakeServer(dir string, id raft.ServerID, hosts []string, valid time.Duration) (file string, err error) {
	c := newCertificate(Server(id), valid)
	c.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}
	c.DNSNames = []string{ServerName(id)}
	for _, host := range hosts {
		name := strings.ToLower(host)
		switch ip := net.ParseIP(host); {
		case ip != nil:
			c.IPAddresses = append(c.IPAddresses, ip)
		case !hostName.MatchString(name):
			return "", fmt.Errorf("invalid host %q; use a name or an IP address that clients use, without a port", host)
		case name != ServerName(id) && serverNames.MatchString(name):
			return "", fmt.Errorf("invalid host %q: with this name the server could impersonate another server", host)
		default:
			c.DNSNames = append(c.DNSNames, host)
		}
	}
	return sign(dir, c)
}

var (
	hostName    = regexp.MustCompile(`^(\*\.)?([a-z0-9_-]+\.?)+$`)
	serverNames = regexp.MustCompile(`^(\*|server-\d+)\.raftkv\.?$`)
)

// MakeClient makes the certificate of the clients.
func MakeClient(dir string, valid time.Duration) (file string, err error) {
	c := newCertificate(Client, valid)
	c.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}
	return sign(dir, c)
}

func newCertificate(name string, valid time.Duration) *x509.Certificate {
	now := time.Now()
	return &x509.Certificate{
		Subject:   pkix.Name{CommonName: name},
		NotBefore: now.Add(min(valid, 0) - clockSkew),
		NotAfter:  now.Add(valid),
		KeyUsage:  x509.KeyUsageDigitalSignature,
	}
}

func newKey() (*ecdsa.PrivateKey, error) { return ecdsa.GenerateKey(elliptic.P256(), rand.Reader) }

// sign lets the CA in dir sign a certificate, and writes it with a new key. The certificate
// ends with the CA at the latest.
func sign(dir string, c *x509.Certificate) (file string, err error) {
	ca, err := readPair(filepath.Join(dir, "ca.crt"), filepath.Join(dir, "ca.key"))
	if err != nil {
		return "", fmt.Errorf("ca.crt and ca.key in %s: %w", dir, err)
	}
	if time.Now().After(ca.Leaf.NotAfter) {
		return "", fmt.Errorf("the CA in %s has expired at %s; make a new one", dir, ca.Leaf.NotAfter.Format(time.RFC3339))
	}
	if c.NotAfter.After(ca.Leaf.NotAfter) {
		c.NotAfter = ca.Leaf.NotAfter
	}
	key, err := newKey()
	if err != nil {
		return "", err
	}
	signed, err := x509.CreateCertificate(rand.Reader, c, ca.Leaf, key.Public(), ca.PrivateKey)
	if err != nil {
		return "", err
	}
	file = filepath.Join(dir, c.Subject.CommonName+".pem")
	return file, write(file, 0o600, signed, key)
}

// write writes a new file with a certificate, a key, or both.
func write(file string, mode os.FileMode, certificate []byte, key *ecdsa.PrivateKey) error {
	var text []byte
	if certificate != nil {
		text = pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate})
	}
	if key != nil {
		bytes, err := x509.MarshalPKCS8PrivateKey(key)
		if err != nil {
			return err
		}
		text = append(text, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: bytes})...)
	}
	return createWhole(file, mode, text)
}

// createWhole makes a file that must not exist. The file gets its name when it is complete,
// so neither a crash nor a running server finds a part of it.
func createWhole(file string, mode os.FileMode, text []byte) error {
	temp, err := os.CreateTemp(filepath.Dir(file), "."+filepath.Base(file)+".*.tmp")
	if err != nil {
		return err
	}
	defer os.Remove(temp.Name())
	_, err = temp.Write(text)
	temp.Chmod(mode) // some file systems have no modes
	if err := errors.Join(err, temp.Sync(), temp.Close()); err != nil {
		return err
	}
	if os.Link(temp.Name(), file) == nil { // unlike a rename, a link replaces nothing
		return nil
	}
	// Either the file exists, or the file system has no links.
	taken, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	return errors.Join(taken.Close(), disk.Rename(temp.Name(), file))
}
