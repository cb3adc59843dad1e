package certs

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"
)

// Load returns the TLS configuration with which a holder (a server or a client) dials and accepts
// connections. Both sides must present a certificate that a CA in ca.crt has signed.
//
// The holder's file is read again for each connection, so a renewed certificate needs no restart.
// ca.crt is read again for each accepted connection, and for each connection that package transport
// dials. If a file cannot be read, its last good content is used.
//
// Load does not check whether the certificate is valid; [Check] does.
func Load(dir, holder string) (*tls.Config, error) {
	authorities, err := reloading(func() (*x509.CertPool, error) { return readAuthorities(dir) })
	if err != nil {
		return nil, err
	}
	own, err := reloading(func() (*tls.Certificate, error) { return readOwn(dir, holder) })
	if err != nil {
		return nil, err
	}
	first := authorities()
	config := &tls.Config{
		MinVersion:           tls.VersionTLS13,
		RootCAs:              first,
		ClientCAs:            first,
		ClientAuth:           tls.RequireAndVerifyClientCert,
		GetCertificate:       func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return own(), nil },
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return own(), nil },
	}
	config.GetConfigForClient = func(*tls.ClientHelloInfo) (changed *tls.Config, _ error) {
		if now := authorities(); !now.Equal(first) {
			changed = config.Clone()
			changed.RootCAs, changed.ClientCAs = now, now
			changed.SessionTicketsDisabled = true // a ticket could come from a certificate whose CA has been removed
		}
		return changed, nil // nil keeps the configuration in use
	}
	return config, nil
}

// reloading calls read once, and returns the error of that call. The returned function calls read again
// each time, and falls back to the last good result if read fails.
func reloading[T any](read func() (*T, error)) (func() *T, error) {
	first, err := read()
	var last atomic.Pointer[T]
	last.Store(first)
	return func() *T {
		if now, err := read(); err == nil {
			last.Store(now)
		}
		return last.Load()
	}, err
}

// maxPEMBytes is far more than the bundle of all public CAs needs.
const maxPEMBytes = 16 << 20

// readPEM reads a file and removes the byte order marks that some editors add. A file that was
// concatenated from several files can have a mark before each block.
func readPEM(file string) ([]byte, error) {
	f, err := os.Open(file)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, maxPEMBytes+1))
	if len(text) > maxPEMBytes {
		return nil, fmt.Errorf("%s has more than %d bytes, the limit for a file of certificates or keys; check that it is the right file", file, maxPEMBytes)
	}
	return bytes.ReplaceAll(text, []byte("\uFEFF"), nil), err
}

func readAuthorities(dir string) (*x509.CertPool, error) {
	file := filepath.Join(dir, "ca.crt")
	text, err := readPEM(file)
	if err != nil {
		return nil, err
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(text) {
		return nil, fmt.Errorf("%s has no certificate in PEM form", file)
	}
	return pool, nil
}

func readOwn(dir, holder string) (*tls.Certificate, error) {
	file := filepath.Join(dir, holder+".pem")
	c, err := readPair(file, file)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return &c, nil
}

func readPair(certificateFile, keyFile string) (tls.Certificate, error) {
	certificate, err := readPEM(certificateFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := readPEM(keyFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(certificate, key)
}

// Check returns an error if servers with the same ca.crt would refuse the holder's certificate now.
// They would if the certificate or its CA has expired or is not yet valid, if another CA has signed the
// certificate, or if it was issued for another holder. The error is one line that names the file.
func Check(dir, holder string) error {
	authorities, err := readAuthorities(dir)
	if err != nil {
		return err
	}
	own, err := readOwn(dir, holder)
	if err != nil {
		return err
	}
	file := filepath.Join(dir, holder+".pem")
	usages := []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}
	if strings.HasPrefix(holder, "server-") {
		usages = append(usages, x509.ExtKeyUsageServerAuth)
		if name := holder + nameSuffix; own.Leaf.VerifyHostname(name) != nil {
			return fmt.Errorf("%s is the certificate of %q, and does not have the name %s", file, own.Leaf.Subject.CommonName, name)
		}
	}
	if end := endOfChain(own, authorities); time.Now().After(end) {
		return fmt.Errorf("%s, or the certificate of its CA, has expired at %s", file, end.Format(time.RFC3339))
	}
	if time.Now().Before(own.Leaf.NotBefore) {
		return fmt.Errorf("%s is not valid before %s; check the clock", file, own.Leaf.NotBefore.Format(time.RFC3339))
	}
	for _, usage := range usages { // one at a time, because Verify accepts a certificate that has any of the given usages
		_, err := chains(own, authorities, time.Now(), usage)
		if errors.As(err, new(x509.UnknownAuthorityError)) {
			return fmt.Errorf("%s was signed by another CA, not by the CA of ca.crt", file)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", file, err)
		}
	}
	return nil
}

// Expiry returns when the certificate of a configuration from [Load] stops working. That is the
// earliest expiry time in its chain, including the CA's certificate. The time is zero if config is nil
// or has no certificate.
func Expiry(config *tls.Config) time.Time {
	if config == nil || config.GetCertificate == nil {
		return time.Time{}
	}
	own, err := config.GetCertificate(&tls.ClientHelloInfo{})
	if err != nil || own == nil || own.Leaf == nil {
		return time.Time{}
	}
	if config.GetConfigForClient != nil {
		if changed, err := config.GetConfigForClient(&tls.ClientHelloInfo{}); err == nil && changed != nil {
			config = changed
		}
	}
	return endOfChain(own, config.RootCAs)
}

// endOfChain returns when the longest-lived chain from own to a CA expires. A chain expires as soon as
// any of its certificates expires.
func endOfChain(own *tls.Certificate, authorities *x509.CertPool) time.Time {
	// Verify builds only chains that are valid at the given time. If the chain has expired by now, try
	// the start of the certificate's validity, and the time when the certificate was issued. This
	// package backdates the validity by clockSkew.
	for _, at := range []time.Time{time.Now(), own.Leaf.NotBefore, own.Leaf.NotBefore.Add(clockSkew)} {
		found, err := chains(own, authorities, at, x509.ExtKeyUsageAny)
		if err != nil {
			continue
		}
		var latest time.Time
		for _, chain := range found {
			end := own.Leaf.NotAfter
			for _, c := range chain {
				if c.NotAfter.Before(end) {
					end = c.NotAfter
				}
			}
			if end.After(latest) {
				latest = end
			}
		}
		return latest
	}
	return own.Leaf.NotAfter
}

func chains(own *tls.Certificate, authorities *x509.CertPool, at time.Time, usage x509.ExtKeyUsage) ([][]*x509.Certificate, error) {
	between := x509.NewCertPool()
	for _, der := range own.Certificate[1:] {
		c, err := x509.ParseCertificate(der)
		if err != nil {
			return nil, err
		}
		between.AddCert(c)
	}
	return own.Leaf.Verify(x509.VerifyOptions{
		Roots: authorities, Intermediates: between, CurrentTime: at, KeyUsages: []x509.ExtKeyUsage{usage},
	})
}
