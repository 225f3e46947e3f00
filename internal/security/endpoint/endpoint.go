// Package endpoint checks the address and the certificates of another site, before a key is sent there.
package endpoint

import (
	"crypto/x509"
	"errors"
	"fmt"
	"net/netip"
	"net/url"
)

// Check refuses what is no URL of an S3 port, and plain HTTP beyond loopback unless that is allowed.
func Check(endpoint string, plainHTTP bool) error {
	u, err := url.Parse(endpoint)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || u.User != nil || u.RawQuery != "" || u.Fragment != "" {
		return errors.New("an endpoint is the URL of the other site's S3 port, such as https://s3.b.example, without a user or a query")
	}
	addr, _ := netip.ParseAddr(u.Hostname())
	if u.Scheme == "http" && !plainHTTP && !addr.IsLoopback() && u.Hostname() != "localhost" {
		return fmt.Errorf("%s is plain HTTP beyond this machine: use https://, or allow it with -plainHTTP", endpoint)
	}
	return nil
}

// Roots returns the certificates of a text in PEM, or nil for "".
func Roots(pem string) (*x509.CertPool, error) {
	if pem == "" {
		return nil, nil
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM([]byte(pem)) {
		return nil, errors.New("-ca has no certificate in PEM")
	}
	return roots, nil
}
