package webid

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"errors"
	"fmt"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"
)

// A Login is a browser's visit to a provider. The caller keeps it for that browser, and shows it to nobody.
type Login struct {
	Callback               string // the URL to which the provider sends the browser back
	State, Nonce, Verifier string
}

// NewLogin draws the secrets of a login.
func NewLogin(callback string) Login {
	return Login{Callback: callback, State: rand.Text(), Nonce: rand.Text(), Verifier: oauth2.GenerateVerifier()}
}

func (r *remote) oauth(ctx context.Context, l *Login) (*oauth2.Config, error) {
	p, err := r.discover(ctx)
	if err != nil {
		return nil, err
	}
	return &oauth2.Config{ClientID: r.settings.ClientID, ClientSecret: r.settings.ClientSecret, Endpoint: p.Endpoint(), RedirectURL: l.Callback,
		Scopes: append([]string{oidc.ScopeOpenID}, r.settings.Scopes...)}, nil
}

// Begin returns the URL at which the browser logs in.
func (v *Verifier) Begin(ctx context.Context, p *Provider, l *Login) (string, error) {
	cfg, err := v.remote(p).oauth(ctx, l)
	if err != nil {
		return "", err
	}
	return cfg.AuthCodeURL(l.State, oidc.Nonce(l.Nonce), oauth2.S256ChallengeOption(l.Verifier)), nil
}

// Finish returns who has logged in. The browser has brought state and code from the provider.
func (v *Verifier) Finish(ctx context.Context, p *Provider, l *Login, state, code string) (Identity, error) {
	if subtle.ConstantTimeCompare([]byte(state), []byte(l.State)) != 1 {
		return Identity{}, fmt.Errorf("%w: it belongs to a login that this browser has not begun", ErrInvalid)
	}
	r := v.remote(p)
	cfg, err := r.oauth(ctx, l)
	if err != nil {
		return Identity{}, err
	}
	tokens, err := cfg.Exchange(oidc.ClientContext(ctx, r.client), code, oauth2.VerifierOption(l.Verifier))
	if refused, ok := errors.AsType[*oauth2.RetrieveError](err); ok && refused.ErrorCode != "" {
		return Identity{}, fmt.Errorf("%w: the provider refuses the code or the client's secret (%.100s)", ErrInvalid, refused.ErrorCode)
	} else if err != nil {
		return Identity{}, fmt.Errorf("%w: %.300v", ErrUnreachable, err)
	}
	text, _ := tokens.Extra("id_token").(string)
	who, nonce, err := r.verify(ctx, text, p.ClientID)
	if err == nil && nonce != l.Nonce {
		return Identity{}, fmt.Errorf("%w: it was issued for another login", ErrInvalid)
	}
	return who, err
}
