package webid

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net/http"
	"sync"
	"time"
)

const (
	timeout          = 8 * time.Second
	maxResponseBytes = 1 << 20
	// askAgainAfter bounds the load on a provider. Each token with an unknown signature asks for the keys, and anybody can send one.
	askAgainAfter = 2 * time.Second
)

// transport reaches one provider. It bounds responses, and repeats the outcome of a recent GET.
type transport struct {
	next http.RoundTripper

	mu     sync.Mutex
	recent map[string]*outcome // by URL: the discovery document, and the keys
}

type outcome struct {
	get  func() (*response, error)
	ends time.Time
}

type response struct {
	head http.Response
	body []byte
}

func newClient(p *Provider) *http.Client {
	// Requests are rare, so no connection stays open, and a client needs no Close.
	next := &http.Transport{Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true}
	if p.CA != "" {
		next.TLSClientConfig = &tls.Config{RootCAs: x509.NewCertPool()}
		next.TLSClientConfig.RootCAs.AppendCertsFromPEM([]byte(p.CA))
	}
	return &http.Client{Transport: &transport{next: next, recent: map[string]*outcome{}}, Timeout: timeout,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
}

// RoundTrip implements http.RoundTripper.
func (t *transport) RoundTrip(r *http.Request) (*http.Response, error) {
	get := func() (*response, error) { return t.send(r) }
	if r.Method == http.MethodGet {
		get = t.shared(r.URL.String(), get)
	}
	got, err := get()
	if err != nil {
		return nil, err
	}
	own := got.head
	own.Body = io.NopCloser(bytes.NewReader(got.body))
	return &own, nil
}

func (t *transport) shared(url string, get func() (*response, error)) func() (*response, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if o := t.recent[url]; o == nil || time.Now().After(o.ends) {
		t.recent[url] = &outcome{sync.OnceValues(get), time.Now().Add(askAgainAfter)}
	}
	return t.recent[url].get
}

func (t *transport) send(r *http.Request) (*response, error) {
	if !isProtected(r.URL) {
		return nil, fmt.Errorf("the provider names %s, which lacks https", r.URL.Redacted())
	}
	head, err := t.next.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	defer head.Body.Close()
	body, err := io.ReadAll(io.LimitReader(head.Body, maxResponseBytes))
	if r.Method == http.MethodGet {
		body = withoutUnknownKeys(body) // the library refuses a whole set for one key
	}
	return &response{*head, body}, err
}
