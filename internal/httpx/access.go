package httpx

import (
	"github.com/valyala/fasthttp"

	"weed/internal/trust"
	"weed/internal/wire"
)

// Access says who may send a request to a server that has the secret of a cluster. Without a secret it means nothing.
type Access uint8

const (
	// AccessUndecided is AccessSecret, but the tests of a server refuse it for a route.
	AccessUndecided Access = iota
	// AccessSecret is for who has the secret: servers, and tools of administrators.
	AccessSecret
	// AccessListed is also for the addresses of a -whiteList: for what hands out tokens.
	AccessListed
	// AccessOpen is for everybody.
	AccessOpen
)

// ForAll is a Config.Access that lets everybody in: the handler decides.
func ForAll(*fasthttp.RequestCtx) (Access, error) { return AccessOpen, nil }

const (
	secretText = "this needs the secret of the cluster: use weed shell, or another tool of weed, with -secretFile"
	listedText = "this needs the secret of the cluster (weed's own tools take -secretFile), or an address on the -whiteList of the servers"
	serverText = "only servers of the cluster may send the header field "
)

// Secret returns the trust of those who have the secret of the cluster, nil if there is none.
func (g *Guard) Secret() *trust.Trust {
	if g == nil {
		return nil
	}
	return g.Trust
}

// Peers returns the trust with which the server speaks to others of its cluster, nil to do so without TLS.
func (g *Guard) Peers() *trust.Trust { return g.Secret().Outgoing() }

// Closed reports whether clients need more than to reach the server: there is a secret, and it is not optional.
func (g *Guard) Closed() bool { return g.Secret().Closed() }

// ClosedToReaders reports whether blobs are read with tokens.
func (g *Guard) ClosedToReaders() bool { return g.Closed() && g.ReadTokens }

// Grants reports whether the client may have tokens: it has the secret, its address is on the list, or there is nothing to keep it from.
func (g *Guard) Grants(ctx *fasthttp.RequestCtx) bool {
	return !g.Closed() || Trusted(ctx) || g.names(ctx)
}

// names reports whether the address is on the list. An empty list names nobody.
func (g *Guard) names(ctx *fasthttp.RequestCtx) bool {
	return len(g.prefixes) > 0 && g.Listed(peerOf(ctx))
}

// admits answers a request that its sender may not make by 401 or 403, and returns the status, or 0.
func (s *Server) admits(ctx *fasthttp.RequestCtx) (status int) {
	g := s.cfg.Guard
	if !g.Closed() || Trusted(ctx) {
		return 0
	}
	for _, name := range wire.ServerHeaders {
		if len(ctx.Request.Header.Peek(name)) > 0 {
			s.cfg.Refuse(ctx, fasthttp.StatusForbidden, serverText+name)
			return fasthttp.StatusForbidden
		}
	}
	access, err := AccessSecret, error(nil)
	if s.cfg.Access != nil {
		access, err = s.cfg.Access(ctx)
	}
	text := secretText
	switch {
	case err != nil:
		text = err.Error()
	case access == AccessOpen, access == AccessListed && g.names(ctx):
		return 0
	case access == AccessListed:
		text = listedText
	}
	s.cfg.Refuse(ctx, fasthttp.StatusUnauthorized, text)
	return fasthttp.StatusUnauthorized
}
