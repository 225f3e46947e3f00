package node

import (
	"crypto/tls"
	"errors"
	"fmt"
	"os"
	"sync"

	"weed/cmd/internal/cli"
)

// serverFiles are the PEM files with which a server speaks TLS to clients.
type serverFiles struct {
	cert, key, clientCA string
	requireClient       bool
}

// config returns the settings of the server, nil without a certificate. The files are read again when they have changed:
// certificates are renewed every few weeks. While they can't be read, those from before are used.
func (f serverFiles) config() (*tls.Config, error) {
	switch {
	case f == serverFiles{}:
		return nil, nil
	case f.requireClient && f.clientCA == "":
		return nil, errors.New("-tls.requireClient needs -tls.clientCA")
	}
	var mu sync.Mutex // guards the next two
	read := f.stamp()
	current, err := f.read()
	if err != nil {
		return nil, err
	}
	return &tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
		mu.Lock()
		defer mu.Unlock()
		if now := f.stamp(); now != read {
			read = now
			if next, err := f.read(); err == nil {
				current = next
			} else {
				cli.NewLogger().Warn("the certificate stays as it was: its files can't be read", "file", f.cert, "err", err)
			}
		}
		return current, nil
	}}, nil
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
