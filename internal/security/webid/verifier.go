package webid

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"github.com/golang-jwt/jwt/v5"
)

// Errors of a Verifier. The details of ErrUnreachable may describe the network, and belong only in the log.
var (
	ErrInvalid     = errors.New("the token is not valid")
	ErrExpired     = errors.New("the token has expired")
	ErrUnreachable = errors.New("the identity provider does not respond properly")
)

// An Identity is the holder of a valid token.
type Identity struct {
	Provider, Issuer, Audience string
	Subject                    string
	Name                       string   // the value of the provider's NameClaim
	Groups                     []string // as the provider names them
}

// A Verifier checks tokens. The zero value is ready, and many goroutines may use it at once.
type Verifier struct {
	mu    sync.Mutex
	known map[string]*remote // by the provider's name
}

// keysLife is how long a key counts after its provider has withdrawn it.
const keysLife = 15 * time.Minute

// remote is what is known about a provider with these settings.
type remote struct {
	settings   Provider
	client     *http.Client
	ends       time.Time
	discovered atomic.Pointer[oidc.Provider]
}

func (v *Verifier) remote(p *Provider) *remote {
	v.mu.Lock()
	defer v.mu.Unlock()
	r := v.known[p.Name]
	if r == nil || time.Now().After(r.ends) || !reflect.DeepEqual(&r.settings, p) {
		if v.known == nil {
			v.known = map[string]*remote{}
		}
		r = &remote{settings: *p, client: newClient(p), ends: time.Now().Add(keysLife)}
		v.known[p.Name] = r
	}
	return r
}

func (r *remote) discover(ctx context.Context) (*oidc.Provider, error) {
	if p := r.discovered.Load(); p != nil {
		return p, nil
	}
	p, err := oidc.NewProvider(oidc.ClientContext(ctx, r.client), r.settings.Issuer)
	if err != nil {
		return nil, fmt.Errorf("%w: %.300v", ErrUnreachable, err)
	}
	r.discovered.Store(p)
	return p, nil
}

// Verify returns the holder of a token from one of the providers.
func (v *Verifier) Verify(ctx context.Context, providers []Provider, token string) (Identity, error) {
	var claimed jwt.RegisteredClaims // they only choose the provider, which then checks everything
	if _, _, err := jwt.NewParser().ParseUnverified(token, &claimed); err != nil {
		return Identity{}, fmt.Errorf("%w: it is not a JSON Web Token", ErrInvalid)
	}
	for i := range providers {
		if p := &providers[i]; p.Issuer == claimed.Issuer {
			if j := slices.IndexFunc(claimed.Audience, func(a string) bool { return slices.Contains(p.Audiences, a) }); j >= 0 {
				who, _, err := v.remote(p).verify(ctx, token, claimed.Audience[j])
				return who, err
			}
		}
	}
	return Identity{}, fmt.Errorf("%w: no provider has the issuer %.200q and the audience %.200q; oidc.set in weed shell adds one",
		ErrInvalid, claimed.Issuer, strings.Join(claimed.Audience, ","))
}

var algorithms = []string{oidc.RS256, oidc.RS384, oidc.RS512, oidc.ES256, oidc.ES384, oidc.ES512, oidc.PS256, oidc.PS384, oidc.PS512, oidc.EdDSA}

func (r *remote) verifier(ctx context.Context, audience string) (*oidc.IDTokenVerifier, error) {
	cfg := &oidc.Config{ClientID: audience, SupportedSigningAlgs: algorithms}
	if r.settings.Keys != nil {
		keys, err := r.settings.publicKeys()
		return oidc.NewVerifier(r.settings.Issuer, &oidc.StaticKeySet{PublicKeys: keys}, cfg), err
	}
	p, err := r.discover(ctx)
	if err != nil {
		return nil, err
	}
	return p.Verifier(cfg), nil
}

func (r *remote) verify(ctx context.Context, text, audience string) (who Identity, nonce string, err error) {
	verifier, err := r.verifier(ctx, audience)
	if err != nil {
		return who, "", err
	}
	token, err := verifier.Verify(ctx, text)
	var expired *oidc.TokenExpiredError
	switch {
	case errors.As(err, &expired):
		return who, "", ErrExpired
	case err != nil && strings.Contains(err.Error(), "fetching keys"): // the library has no type for this error
		return who, "", fmt.Errorf("%w: %.300v", ErrUnreachable, err)
	case err != nil:
		return who, "", fmt.Errorf("%w: %.300v", ErrInvalid, err)
	}
	var claims map[string]json.RawMessage
	if err := token.Claims(&claims); err != nil {
		return who, "", fmt.Errorf("%w: %v", ErrInvalid, err)
	}
	p := &r.settings
	who = Identity{Provider: p.Name, Issuer: p.Issuer, Audience: audience, Subject: token.Subject, Groups: texts(claims, cmp.Or(p.GroupsClaim, "groups"))}
	nameClaim := cmp.Or(p.NameClaim, "sub")
	names := texts(claims, nameClaim)
	switch {
	case who.Subject == "" || len(names) != 1 || names[0] == "":
		return Identity{}, "", fmt.Errorf("%w: it lacks the claim sub or %s", ErrInvalid, nameClaim)
	case nameClaim == "email" && strings.Trim(string(claims["email_verified"]), `"`) == "false": // anybody can type any address
		return Identity{}, "", fmt.Errorf("%w: the provider has not verified its email address", ErrInvalid)
	}
	who.Name = names[0]
	return who, token.Nonce, nil
}

// texts returns a claim that is a string or a list of them. If no claim has the whole name, a dot leads into an object, as in
// realm_access.roles or kubernetes.io.namespace.
func texts(claims map[string]json.RawMessage, name string) []string {
	if value, found := claims[name]; found {
		var list jwt.ClaimStrings
		if json.Unmarshal(value, &list) != nil {
			return nil
		}
		return list
	}
	for i := range len(name) {
		var inner map[string]json.RawMessage
		if name[i] == '.' && json.Unmarshal(claims[name[:i]], &inner) == nil {
			return texts(inner, name[i+1:])
		}
	}
	return nil
}
