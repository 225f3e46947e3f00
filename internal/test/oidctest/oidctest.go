// Package oidctest is an OpenID Connect provider on loopback, for tests. It has a certificate of its own authority, as a Kubernetes
// cluster has, and logs in every browser at once.
package oidctest

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/json"
	"encoding/pem"
	"io"
	"log"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/golang-jwt/jwt/v5"
	"golang.org/x/oauth2"
)

// The only client that a Provider knows.
const (
	ClientID     = "console"
	ClientSecret = "the console's secret"
)

// Claims are those of a token.
type Claims = jwt.MapClaims

// A Provider runs until its test ends. Its URL is the issuer.
type Provider struct {
	*httptest.Server
	KeyRequests atomic.Int32

	t       testing.TB
	key     *ecdsa.PrivateKey
	visitor atomic.Pointer[Claims]
	codes   sync.Map // the url.Values of each login
}

// Start starts a provider with a new key.
func Start(t testing.TB) *Provider {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	p, mux := &Provider{t: t, key: key}, http.NewServeMux()
	mux.HandleFunc("GET /.well-known/openid-configuration", func(w http.ResponseWriter, _ *http.Request) {
		reply(w, http.StatusOK, map[string]string{"issuer": p.URL, "jwks_uri": p.URL + "/keys", "authorization_endpoint": p.URL + "/login", "token_endpoint": p.URL + "/token"})
	})
	mux.HandleFunc("GET /keys", func(w http.ResponseWriter, _ *http.Request) {
		p.KeyRequests.Add(1)
		reply(w, http.StatusOK, p.Keys())
	})
	mux.HandleFunc("GET /login", p.login)
	mux.HandleFunc("POST /token", p.exchange)
	p.Server = httptest.NewUnstartedServer(mux)
	p.Config.ErrorLog = log.New(io.Discard, "", 0) // tests connect without its authority on purpose
	p.StartTLS()
	t.Cleanup(p.Close)
	return p
}

func reply[T any](w http.ResponseWriter, status int, body T) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(body) // the client sees a failure
}

// CA returns its authority in PEM.
func (p *Provider) CA() string {
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: p.Certificate().Raw}))
}

// Keys returns its JSON Web Key Set.
func (p *Provider) Keys() json.RawMessage {
	text, err := json.Marshal(jose.JSONWebKeySet{Keys: []jose.JSONWebKey{{Key: p.key.Public(), Algorithm: "ES256", Use: "sig"}}})
	if err != nil {
		p.t.Error(err)
	}
	// Providers also publish keys that weed can't use. Only one of these names its algorithm.
	const others = `{"kty":"EC","crv":"secp256k1","x":"AA","y":"AA"},{"kty":"AKP","alg":"ML-DSA-44","pub":"AA"},{"kty":"OKP","crv":"X25519","x":"AA"},`
	return bytes.Replace(text, []byte("["), []byte("["+others), 1)
}

// Token signs claims. Unless they say otherwise, the token is for the audience weed, and valid for an hour.
func (p *Provider) Token(claims Claims) string {
	all := Claims{"iss": p.URL, "aud": []string{"weed"}, "exp": time.Now().Add(time.Hour).Unix()}
	maps.Copy(all, claims)
	token, err := jwt.NewWithClaims(jwt.SigningMethodES256, all).SignedString(p.key)
	if err != nil {
		p.t.Error(err)
	}
	return token
}

// SetVisitor sets the claims of the next logins.
func (p *Provider) SetVisitor(claims Claims) { p.visitor.Store(&claims) }

func (p *Provider) login(w http.ResponseWriter, r *http.Request) {
	q, code := r.URL.Query(), rand.Text()
	if q.Get("client_id") != ClientID || q.Get("code_challenge_method") != "S256" || q.Get("nonce") == "" || q.Get("state") == "" {
		http.Error(w, "a login needs the client, a state, a nonce and PKCE", http.StatusBadRequest)
		return
	}
	p.codes.Store(code, q)
	http.Redirect(w, r, q.Get("redirect_uri")+"?"+url.Values{"code": {code}, "state": {q.Get("state")}}.Encode(), http.StatusFound)
}

func (p *Provider) exchange(w http.ResponseWriter, r *http.Request) {
	id, secret, inHeader := r.BasicAuth()
	if !inHeader {
		id, secret = r.FormValue("client_id"), url.QueryEscape(r.FormValue("client_secret"))
	}
	if id != ClientID || secret != url.QueryEscape(ClientSecret) {
		reply(w, http.StatusUnauthorized, map[string]string{"error": "invalid_client"})
		return
	}
	kept, _ := p.codes.LoadAndDelete(r.FormValue("code"))
	login, _ := kept.(url.Values)
	if login.Get("code_challenge") != oauth2.S256ChallengeFromVerifier(r.FormValue("code_verifier")) || login.Get("redirect_uri") != r.FormValue("redirect_uri") {
		reply(w, http.StatusBadRequest, map[string]string{"error": "invalid_grant"})
		return
	}
	claims := Claims{"aud": ClientID, "nonce": login.Get("nonce")}
	maps.Copy(claims, *p.visitor.Load())
	reply(w, http.StatusOK, map[string]string{"access_token": "unused", "token_type": "Bearer", "id_token": p.Token(claims)})
}
