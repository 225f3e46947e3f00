package cmd

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"sync"
	"time"

	"github.com/spf13/pflag"

	"weed/internal/plaintext"
)

// tlsFlags say whether a connection to a server is encrypted, and who may have signed its certificate.
type tlsFlags struct {
	prefix string
	on     bool
	caFile string
}

// register makes the flags prefixtls and prefixcaFile.
func (f *tlsFlags) register(flags *pflag.FlagSet, prefix, of, certificate string) {
	f.prefix = prefix
	flags.BoolVar(&f.on, prefix+"tls", false, "Encrypt the connections to "+of+". "+certificate)
	flags.StringVar(&f.caFile, prefix+"caFile", "", "With -"+prefix+"tls: a PEM `file` with the certificates of those who may have "+
		"signed, instead of those that the system trusts.")
}

// read returns the settings, nil for a connection that is not encrypted.
func (f *tlsFlags) read() (*tls.Config, error) {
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
	certificates, err := os.ReadFile(f.caFile)
	if err != nil {
		return nil, fmt.Errorf("-%scaFile: %w", f.prefix, err)
	}
	config.RootCAs = x509.NewCertPool()
	if !config.RootCAs.AppendCertsFromPEM(plaintext.Decode(certificates)) {
		return nil, fmt.Errorf("-%scaFile: there is no certificate in %s", f.prefix, f.caFile)
	}
	return config, nil
}

// serverTLS returns the settings of a server with a certificate, nil without one. The files are read again when they have
// changed: certificates are renewed every few weeks.
func serverTLS(certFile, keyFile string) (*tls.Config, error) {
	switch {
	case certFile == "" && keyFile == "":
		return nil, nil
	case certFile == "" || keyFile == "":
		return nil, errors.New("a certificate needs its key, and a key its certificate")
	}
	c := &certificate{certFile: certFile, keyFile: keyFile}
	if _, err := c.get(nil); err != nil {
		return nil, err
	}
	return &tls.Config{MinVersion: tls.VersionTLS12, NextProtos: []string{"http/1.1"}, GetCertificate: c.get}, nil
}

type certificate struct {
	certFile, keyFile string

	mu      sync.Mutex
	read    time.Time // when both files were last changed, as far as is known
	current *tls.Certificate
}

// get returns the certificate. While the files can't be read, that is the one before.
func (c *certificate) get(*tls.ClientHelloInfo) (*tls.Certificate, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	var changed time.Time
	for _, name := range []string{c.certFile, c.keyFile} {
		if info, err := os.Stat(name); err == nil && info.ModTime().After(changed) {
			changed = info.ModTime()
		}
	}
	if c.current != nil && changed.Equal(c.read) {
		return c.current, nil
	}
	next, err := tls.LoadX509KeyPair(c.certFile, c.keyFile)
	if err == nil {
		c.current, c.read = &next, changed
	} else if c.current == nil {
		return nil, err
	}
	return c.current, nil
}
