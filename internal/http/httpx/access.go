package httpx

import (
	"errors"
	"unsafe"

	"github.com/valyala/fasthttp"

	"weed/internal/blob"
	"weed/internal/security/auth"
	"weed/internal/security/trust"
	"weed/internal/wire"
)

// Access says who may send a request to a server that has the secret of a cluster. Without a secret it means nothing.
type Access uint8

const (
	// AccessUndecided is AccessSecret, but the tests of a server refuse it for a route.
	AccessUndecided Access = iota
	// AccessSecret is for holders of the secret: servers, and the shell.
	AccessSecret
	// AccessAdmin is also for users that may administer.
	AccessAdmin
	// AccessTokens is for what hands out tokens to write: see Guard.Has.
	AccessTokens
	// AccessStatus is for status and metrics: see Guard.Has.
	AccessStatus
	// AccessOpen is for everybody.
	AccessOpen
)

// ForAll is a Config.Access that lets everybody in: the handler decides.
func ForAll(*fasthttp.RequestCtx) (Access, error) { return AccessOpen, nil }

// accessRights are what users need.
var accessRights = map[Access]auth.Right{AccessAdmin: auth.Administer, AccessTokens: auth.WriteBlobs, AccessStatus: auth.Monitor}

const (
	secretText = "this needs the secret of the cluster: weed's own tools take -secretFile"
	serverText = "only servers of the cluster may send the header "
	// Challenge is the WWW-Authenticate field of an answer that asks for a key.
	Challenge = `Basic realm="weed", charset="UTF-8"`
	// TokenParam is the parameter that may hold a token.
	TokenParam = "jwt"
)

// Token returns the token of a request, from where clients of SeaweedFS put it. It is good until the handler returns.
func Token(ctx *fasthttp.RequestCtx) string {
	if len(ctx.URI().QueryString()) > 0 {
		if token := ctx.QueryArgs().Peek(TokenParam); len(token) > 0 {
			return string(token)
		}
	}
	field := ctx.Request.Header.PeekCanonical([]byte(fasthttp.HeaderAuthorization))
	return trust.Bearer(unsafe.String(unsafe.SliceData(field), len(field)))
}

// CheckToken returns to whom the token of a request was given, if it covers the blob: see trust.Trust.Check.
func (g *Guard) CheckToken(ctx *fasthttp.RequestCtx, use trust.Use, fid blob.FileID) (subject string, err error) {
	c, ok := connOf(ctx.Conn())
	if !ok {
		return g.Trust.Check(use, Token(ctx), fid)
	}
	if c.token == nil {
		c.token = new(trust.Memo)
	}
	return g.Trust.CheckWith(c.token, use, Token(ctx), fid)
}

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

// Has reports whether the sender of a request has a right in the cluster. In an open cluster everybody has. An address on the list
// and a client certificate have all but the right to administer.
func (g *Guard) Has(ctx *fasthttp.RequestCtx, right auth.Right) bool {
	if !g.Closed() || Trusted(ctx) || right != auth.Administer && g.names(ctx) {
		return true
	}
	c := g.Caller(ctx)
	return c.May(right, "") || right != auth.Administer && c.Proof == ByCertificate
}

// Demand is Has that answers the request if its sender lacks the right.
func (g *Guard) Demand(ctx *fasthttp.RequestCtx, right auth.Right) bool {
	if g.Has(ctx, right) {
		return true
	}
	c := g.Caller(ctx)
	status, text := fasthttp.StatusUnauthorized, "this needs the key of a user with the action "+right.String()+
		" (curl -u; WEED_ACCESS_KEY and WEED_SECRET_KEY for weed's tools), the secret of the cluster (-secretFile)"
	switch {
	case errors.Is(c.Err, auth.ErrLogin):
		text = c.Err.Error()
	case c.Err != nil:
		status, text = fasthttp.StatusServiceUnavailable, c.Err.Error()
	case c.Proof != NoProof:
		status, text = fasthttp.StatusForbidden, c.Name+" may not do this: it needs the action "+right.String()
		if right == auth.Administer {
			text += ", and a lasting key"
		}
	case right != auth.Administer:
		text += ", a client certificate, or an address on the -whiteList"
	}
	Error(ctx, status, text)
	if c.Err == nil {
		SetRefusal(ctx, wire.RefusedNoAction)
	}
	switch status {
	case fasthttp.StatusUnauthorized:
		ctx.Response.Header.Set(fasthttp.HeaderWWWAuthenticate, Challenge)
	case fasthttp.StatusServiceUnavailable:
		ctx.Response.Header.Set(fasthttp.HeaderRetryAfter, "1")
	}
	return false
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
		if len(ctx.Request.Header.PeekCanonical([]byte(name))) > 0 {
			s.cfg.Refuse(ctx, fasthttp.StatusForbidden, serverText+name)
			ctx.SetConnectionClose() // a server with -secretOptional would keep using this connection, and never try TLS again
			return fasthttp.StatusForbidden
		}
	}
	access, err := AccessSecret, error(nil)
	if s.cfg.Access != nil {
		access, err = s.cfg.Access(ctx)
	}
	if err == nil && access == AccessOpen {
		return 0
	}
	switch right, forUsers := accessRights[access]; {
	case err != nil:
		s.cfg.Refuse(ctx, fasthttp.StatusUnauthorized, err.Error())
	case !forUsers:
		s.cfg.Refuse(ctx, fasthttp.StatusUnauthorized, secretText)
		SetRefusal(ctx, wire.RefusedNoSecret)
	case g.Demand(ctx, right):
		return 0
	}
	return ctx.Response.StatusCode()
}
