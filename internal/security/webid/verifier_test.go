package webid

import (
	"bytes"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"weed/internal/test/oidctest"
)

func TestVerify(t *testing.T) {
	idp, forger := oidctest.Start(t), oidctest.Start(t)
	unsigned, _ := jwt.NewWithClaims(jwt.SigningMethodNone, oidctest.Claims{"iss": idp.URL, "aud": "weed", "sub": "a", "exp": time.Now().Add(time.Hour).Unix()}).
		SignedString(jwt.UnsafeAllowNoneSignatureType)
	pod := idp.Token(oidctest.Claims{"sub": "system:serviceaccount:ns:a", "aud": []string{"api", "weed"}, "kubernetes.io": map[string]string{"namespace": "ns"}})
	asking := Provider{Name: "k8s", Issuer: idp.URL, Audiences: []string{"weed"}, CA: idp.CA(), GroupsClaim: "kubernetes.io.namespace"}
	withKeys, withoutCA, byEmail := asking, asking, asking
	withKeys.CA, withKeys.Keys, withoutCA.CA, byEmail.NameClaim, asking.ClientID = "", idp.Keys(), "", "email", "console"
	var v Verifier
	for _, p := range []Provider{asking, withKeys} {
		begun := time.Now()
		if who, err := v.Verify(t.Context(), []Provider{p}, pod); p.Check() != nil || err != nil || who.Audience != "weed" || !slices.Equal(who.Groups, []string{"ns"}) {
			t.Errorf("%+v, %v, %v", who, err, p.Check())
		}
		before := idp.KeyRequests.Load()
		for name, token := range map[string]string{
			"no token": "x", "unsigned": unsigned, "no subject": idp.Token(nil),
			"other key":       forger.Token(oidctest.Claims{"iss": idp.URL, "sub": "a"}),
			"other key, too":  forger.Token(oidctest.Claims{"iss": idp.URL, "sub": "b"}),
			"other issuer":    forger.Token(oidctest.Claims{"sub": "a"}),
			"for the console": idp.Token(oidctest.Claims{"sub": "a", "aud": "console"}),
			"not yet":         idp.Token(oidctest.Claims{"sub": "a", "nbf": time.Now().Add(time.Hour).Unix()}),
		} {
			if _, err := v.Verify(t.Context(), []Provider{p}, token); !errors.Is(err, ErrInvalid) {
				t.Errorf("%s: %v", name, err)
			}
		}
		if asked := idp.KeyRequests.Load() - before; time.Duration(asked) > time.Since(begun)/askAgainAfter || forger.KeyRequests.Load() > 0 {
			t.Errorf("bad tokens have caused %d requests", asked)
		}
	}
	if _, err := v.Verify(t.Context(), []Provider{withoutCA}, pod); !errors.Is(err, ErrUnreachable) {
		t.Errorf("without the authority: %v", err)
	}
	if _, err := v.Verify(t.Context(), []Provider{byEmail}, idp.Token(oidctest.Claims{"sub": "a", "email": "a@a.test", "email_verified": false})); !errors.Is(err, ErrInvalid) {
		t.Errorf("an address that is not verified: %v", err)
	}
}

func TestCheck(t *testing.T) {
	for name, p := range map[string]Provider{
		"plain HTTP":   {Issuer: "http://a.test", ClientID: "c"},
		"no audience":  {Issuer: "https://a.test"},
		"no known key": {Issuer: "https://a.test", Audiences: []string{"a"}, Keys: []byte(`{"keys": [{"kty": "AKP", "pub": "AAAA"}]}`)},
		"unknown private key": {Issuer: "https://a.test", Audiences: []string{"a"},
			Keys: bytes.Replace(oidctest.Start(t).Keys(), []byte(`"pub"`), []byte(`"priv"`), 1)},
		"bad CA":     {Issuer: "https://a.test", ClientID: "c", CA: "x"},
		"shared key": {Issuer: "https://a.test", Audiences: []string{"a"}, Keys: []byte(`{"keys": [{"kty": "oct", "k": "AAAA"}]}`)},
	} {
		if p.Check() == nil {
			t.Errorf("%s is accepted", name)
		}
	}
}
