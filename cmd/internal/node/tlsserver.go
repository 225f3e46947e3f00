package node

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"sync"
	"time"

	"weed/cmd/internal/cli"
	"weed/internal/security/certexpiry"
)

// certificateRetry is the interval at which files that have failed to load are read again although they look unchanged.
const certificateRetry = time.Second

// serverFiles are the PEM files with which a server speaks TLS to clients.
type serverFiles struct {
	cert, key, clientCA string
	requireClient       bool
}

// stamp changes with the files.
func (f serverFiles) stamp() (text string) {
	for _, name := range []string{f.cert, f.key, f.clientCA} {
		if info, err := os.Stat(name); err == nil {
			text += fmt.Sprintln(info.ModTime().UnixNano(), info.Size(), info.Mode())
		}
	}
	return text
}

func (f serverFiles) read() (*tls.Config, error) {
	pair, err := cli.ReadKeyPair(f.cert, f.key)
	config := &tls.Config{MinVersion: tls.VersionTLS12, NextProtos: []string{"http/1.1"}, Certificates: []tls.Certificate{pair}}
	if err != nil || f.clientCA == "" {
		return config, err
	}
	config.SessionTicketsDisabled = true // a session must not outlive its authority
	if config.ClientAuth = tls.VerifyClientCertIfGiven; f.requireClient {
		config.ClientAuth = tls.RequireAndVerifyClientCert
	}
	config.ClientCAs, err = cli.ReadAuthorities(f.clientCA)
	return config, err
}

// A certificateLoader holds the TLS settings of a set of files, and reloads them when the files change. While the files can't be
// loaded, the previous settings stay in effect. Its methods may be called concurrently.
type certificateLoader struct {
	files serverFiles
	log   *slog.Logger

	mu      sync.Mutex
	config  *tls.Config // nil until the first successful load
	stamp   string      // of the files at the last attempt
	failure error       // of the last attempt
	retryAt time.Time   // after a failure
}

// reload reads the files, whether or not they have changed.
func (l *certificateLoader) reload() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.load(l.files.stamp())
}

// load requires l.mu. The stamp must be taken before the files are read, so that a concurrent change causes another load.
func (l *certificateLoader) load(stamp string) error {
	next, err := l.files.read()
	l.stamp, l.failure, l.retryAt = stamp, err, time.Now().Add(certificateRetry)
	if err == nil {
		l.config = next
	}
	return err
}

// current returns the settings for a new connection. It fails only if the files have never been loaded.
func (l *certificateLoader) current() (*tls.Config, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	stamp := l.files.stamp()
	// The cause of a failure can end without a new stamp: chown changes none, and neither does a lack of file descriptors.
	if changed := stamp != l.stamp; changed || l.failure != nil && !time.Now().Before(l.retryAt) {
		if err := l.load(stamp); err == nil {
			l.log.Info("reloaded the certificate", "file", l.files.cert)
		} else if changed {
			l.log.Warn(certificateKept, "file", l.files.cert, "err", err)
		}
	}
	if l.config == nil {
		return nil, l.failure
	}
	return l.config, nil
}

// chain returns the certificates that a new connection gets, the server's own first. It is empty if the files have never been loaded.
func (l *certificateLoader) chain() (chain []*x509.Certificate) {
	config, err := l.current()
	if err != nil {
		return nil
	}
	for _, der := range config.Certificates[0].Certificate {
		if parsed, err := x509.ParseCertificate(der); err == nil { // only the first one was parsed by the load
			chain = append(chain, parsed)
		}
	}
	return chain
}

// tlsConfig returns the settings of a port that uses these files, or nil if no file is named. Ports with the same files share a loader.
func (r *reloader) tlsConfig(files serverFiles) (*tls.Config, error) {
	switch {
	case files == serverFiles{}:
		return nil, nil
	case files.requireClient && files.clientCA == "":
		return nil, errors.New("-tls.requireClient needs -tls.clientCA")
	}
	i := slices.IndexFunc(r.certificates, func(l *certificateLoader) bool { return l.files == files })
	if i < 0 {
		l := &certificateLoader{files: files, log: cli.NewLogger()}
		if err := r.atStart(l.reload(), files.cert); err != nil {
			return nil, err
		}
		i, r.certificates = len(r.certificates), append(r.certificates, l)
		r.expiry.Add(func() []certexpiry.Validity {
			return append(certexpiry.OfChain(files.cert, l.chain()), validityOfAuthorities(files.clientCA)...)
		})
	}
	l := r.certificates[i]
	return &tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return l.current() }}, nil
}
