// Package webid checks the tokens of OpenID Connect providers, and runs the login of a browser at one.
//
// It says who the holder of a token is, and knows no rights: package s3/keyring maps identities to groups. It calls only the
// providers that an administrator has named, never an address from a token.
package webid

import (
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"slices"
)

// A Provider is an issuer of tokens that an administrator trusts.
type Provider struct {
	Name         string          `json:"name"`
	Issuer       string          `json:"issuer"`
	Audiences    []string        `json:"audiences,omitempty"` // of tokens that are exchanged for temporary keys
	ClientID     string          `json:"clientId,omitempty"`  // of the console; "" if the console offers no login
	ClientSecret string          `json:"clientSecret,omitempty"`
	Scopes       []string        `json:"scopes,omitempty"`      // that the console asks for, besides openid
	NameClaim    string          `json:"nameClaim,omitempty"`   // "" for sub
	GroupsClaim  string          `json:"groupsClaim,omitempty"` // "" for groups
	CA           string          `json:"ca,omitempty"`          // PEM; "" for the authorities of the system
	Keys         json.RawMessage `json:"keys,omitempty"`        // a JSON Web Key Set; with one, the issuer is not asked for keys
}

// Accepts reports whether a token for this audience counts.
func (p *Provider) Accepts(audience string) bool {
	return audience != "" && (audience == p.ClientID || slices.Contains(p.Audiences, audience))
}

// Check refuses settings that can't work, or that would trust everybody on the network.
func (p *Provider) Check() error {
	issuer, err := url.Parse(p.Issuer)
	switch {
	case err != nil || issuer.RawQuery != "" || issuer.User != nil || !isProtected(issuer):
		return fmt.Errorf("the issuer %q must be a URL with https, exactly as in the claim iss of its tokens", p.Issuer)
	case len(p.Audiences) == 0 && p.ClientID == "", slices.Contains(p.Audiences, ""):
		return errors.New("a provider needs an audience or a client ID: otherwise a token for any other application would count")
	case p.Keys != nil && p.ClientID != "":
		return errors.New("a login to the console asks the issuer for its keys: give either keys or a client ID")
	case p.CA != "" && !x509.NewCertPool().AppendCertsFromPEM([]byte(p.CA)):
		return errors.New("the file of the authority holds no certificate in PEM")
	case p.Keys != nil:
		_, err = p.publicKeys()
	}
	return err
}

// Certificates returns only the certificates of a PEM file, so that no private key beside them is stored.
func Certificates(file []byte) (string, error) {
	var kept []byte
	for block, rest := pem.Decode(file); block != nil; block, rest = pem.Decode(rest) {
		if block.Type == "CERTIFICATE" {
			kept = append(kept, pem.EncodeToMemory(block)...)
		}
	}
	if kept == nil {
		return "", errors.New("the file holds no certificate in PEM")
	}
	return string(kept), nil
}

// isProtected reports whether nobody on the network can answer in the place of an address.
func isProtected(u *url.URL) bool {
	address, _ := netip.ParseAddr(u.Hostname()) // a name gives the zero address, which is not loopback
	return u.Scheme == "https" && u.Host != "" || u.Scheme == "http" && (address.IsLoopback() || u.Hostname() == "localhost")
}
