// Package testcert makes certificates for the servers of tests.
//
// It owns the files. They are for loopback and good for an hour. It refuses to be used outside of
// tests and benches.
//
//	cert, err := testcert.Write(t.TempDir())
//	client := &tls.Config{RootCAs: cert.Trust}
package testcert

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"time"
)

// Certificate is that of a server.
type Certificate struct {
	CertFile, KeyFile string         // PEM
	Both              string         // a PEM file with the key and the certificate
	Trust             *x509.CertPool // of who believes it
}

// Write makes a certificate for 127.0.0.1 to 127.0.0.9 and some other addresses, and puts it into a directory. Errors are those of the disk.
//
// An authority signs it, whose certificate is in the same file: some clients take no certificate that signs itself from a server.
func Write(dir string, others ...net.IP) (*Certificate, error) {
	return WriteValid(dir, time.Now().Add(-time.Hour), time.Now().Add(time.Hour), others...)
}

// WriteValid is Write for another period of validity.
func WriteValid(dir string, from, to time.Time, others ...net.IP) (*Certificate, error) {
	authority, authorityKey, err := sign(&x509.Certificate{Subject: pkix.Name{CommonName: "test authority"}, IsCA: true, NotBefore: from, NotAfter: to}, nil, nil)
	if err != nil {
		return nil, err
	}
	server := &x509.Certificate{Subject: pkix.Name{CommonName: "test"}, IPAddresses: others, NotBefore: from, NotAfter: to}
	for i := range byte(9) {
		server.IPAddresses = append(server.IPAddresses, net.IPv4(127, 0, 0, i+1))
	}
	server, key, err := sign(server, authority, authorityKey)
	if err != nil {
		return nil, err
	}
	secret, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, err
	}
	public := append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Raw}),
		pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: authority.Raw})...)
	private := pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: secret})
	c := &Certificate{CertFile: filepath.Join(dir, "cert.pem"), KeyFile: filepath.Join(dir, "key.pem"), Both: filepath.Join(dir, "both.pem"),
		Trust: x509.NewCertPool()}
	c.Trust.AppendCertsFromPEM(public)
	return c, errors.Join(os.WriteFile(c.CertFile, public, 0o600), os.WriteFile(c.KeyFile, private, 0o600),
		os.WriteFile(c.Both, bytes.Join([][]byte{private, public}, nil), 0o600))
}

// sign makes a certificate with a new key. One without an issuer signs itself.
func sign(text, issuer *x509.Certificate, issuerKey *ecdsa.PrivateKey) (*x509.Certificate, *ecdsa.PrivateKey, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, err
	}
	if issuer == nil {
		issuer, issuerKey = text, key
	}
	text.SerialNumber, text.BasicConstraintsValid = big.NewInt(time.Now().UnixNano()), true
	signed, err := x509.CreateCertificate(rand.Reader, text, issuer, key.Public(), issuerKey)
	if err != nil {
		return nil, nil, err
	}
	certificate, err := x509.ParseCertificate(signed)
	return certificate, key, err
}
