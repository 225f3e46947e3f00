package client

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/url"
	"strings"

	"weed/internal/cluster/address"
	"weed/internal/security/trust"
)

// An endpoint says how the requests for an address are sent. A plain host:port is one of weed's servers. Any other public address
// leads to a web server, which knows nothing of the cluster's secret.
type endpoint struct {
	hostKey          // addr is the host:port to dial
	authority string // for the Host header
	prefix    string // of each path
	webScheme string // "" for one of weed's servers
}

func isHostPort(addr string) bool {
	_, _, err := net.SplitHostPort(addr)
	return err == nil && !strings.Contains(addr, "/")
}

// checkHost refuses a public address where it has no place. Such an address gets only requests for blobs, and so never the client's key.
// Weed's own servers do not use it at all.
func (c *Client) checkHost(o *outgoing) error {
	if isHostPort(o.host) || o.fid != "" && c.cfg.Store == nil && (c.cfg.UsePublicURLs || address.HasScheme(o.host)) {
		return nil
	}
	return invalid("server address %.100q is not host:port", o.host)
}

func (p *pool) endpointOf(to hostKey) (endpoint, error) {
	if isHostPort(to.addr) {
		return endpoint{hostKey: to, authority: to.addr}, nil
	}
	public, err := address.ParsePublic(to.addr)
	if err != nil {
		return endpoint{}, invalid("server address %.100q: %v", to.addr, err)
	}
	e := endpoint{authority: public.Authority(), prefix: strings.TrimSuffix(public.Path, "/"), webScheme: "http"}
	port := 80
	if public.Scheme == "https" || public.Scheme == "" && p.cfg.TLS != nil {
		e.webScheme, port = "https", 443
	}
	public.Port = cmp.Or(public.Port, port)
	e.addr = public.Authority()
	return e, nil
}

func (p *pool) dial(ctx context.Context, to *endpoint) (net.Conn, error) {
	switch {
	case to.webScheme == "http":
		return p.dialer.DialContext(ctx, "tcp", to.addr)
	case to.webScheme == "https", p.cfg.Trust == nil && p.cfg.TLS != nil: // without Config.TLS, the system's authorities count
		return (&tls.Dialer{NetDialer: &p.dialer, Config: p.cfg.TLS}).DialContext(ctx, "tcp", to.addr)
	case to.blob:
		return p.cfg.Trust.DialForBlobs(ctx, &p.dialer, to.addr)
	}
	return p.cfg.Trust.Dial(ctx, &p.dialer, to.addr, trust.HTTP)
}

// follow points the read of a blob at the Location of a redirect.
func (c *Client) follow(o *outgoing, from *endpoint, location string) error {
	base := url.URL{Scheme: cmp.Or(from.webScheme, "http"), Host: from.authority, Path: from.prefix + "/"}
	u, err := base.Parse(location)
	if err == nil && location != "" && u.Host != "" && (u.Scheme == "http" || u.Scheme == "https") {
		next := *o
		next.host, next.path = u.Host, u.RequestURI()
		if u.Scheme == "https" || u.Port() == "" || !strings.HasPrefix(u.Path, "/"+o.fid) {
			next.host = u.Scheme + "://" + u.Host
		}
		if c.checkHost(&next) == nil {
			*o = next
			return nil
		}
	}
	return fmt.Errorf("%w: %s redirects to %.200q", ErrUnavailable, o.host, location)
}
