package cli

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"

	"github.com/spf13/pflag"

	"weed/internal/text/plaintext"
)

// TLSFlags say whether a connection to a server is encrypted, and who may have signed its certificate.
type TLSFlags struct {
	prefix string
	on     bool
	caFile string
}

// Register makes the flags prefixtls and prefixcaFile.
func (f *TLSFlags) Register(flags *pflag.FlagSet, prefix, of, certificate string) {
	f.prefix = prefix
	flags.BoolVar(&f.on, prefix+"tls", false, "Encrypt the connections to "+of+". "+certificate)
	flags.StringVar(&f.caFile, prefix+"caFile", "", "With -"+prefix+"tls: a PEM `file` with the certificate authorities to trust "+
		"instead of the system's.")
}

// CAFile returns the file of the authorities, or "".
func (f *TLSFlags) CAFile() string { return f.caFile }

// Read returns the settings, nil for a connection that is not encrypted.
func (f *TLSFlags) Read() (*tls.Config, error) {
	switch {
	case !f.on && f.caFile != "":
		return nil, fmt.Errorf("-%[1]scaFile is for -%[1]stls", f.prefix)
	case !f.on:
		return nil, nil
	}
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if f.caFile == "" {
		return config, nil
	}
	var err error
	if config.RootCAs, err = ReadAuthorities(f.caFile); err != nil {
		return nil, fmt.Errorf("-%scaFile: %w", f.prefix, err)
	}
	return config, nil
}

// ReadAuthorities reads the certificates in a PEM file.
func ReadAuthorities(file string) (*x509.CertPool, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(plaintext.Decode(text)) {
		return nil, fmt.Errorf("there is no certificate in %s", file)
	}
	return pool, nil
}

// ReadKeyPair reads a certificate and its key.
func ReadKeyPair(certFile, keyFile string) (tls.Certificate, error) {
	if certFile == "" || keyFile == "" {
		return tls.Certificate{}, errors.New("TLS needs a certificate and its key")
	}
	cert, certErr := os.ReadFile(certFile)
	key, keyErr := os.ReadFile(keyFile)
	if err := errors.Join(certErr, keyErr); err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(plaintext.Decode(cert), plaintext.Decode(key))
}
