package volume

import (
	"github.com/valyala/fasthttp"

	"weed/internal/blob"
	"weed/internal/httpx"
	"weed/internal/trust"
)

// access says who may send a request in a cluster with a secret. Who writes a blob needs a token for it, as the masters
// give with the fid, and so may who reads it.
func (s *Server) access(ctx *fasthttp.RequestCtx) (httpx.Access, error) {
	path := ctx.Path()
	if !isBlob(path) {
		if p, ok := s.pages[string(path)]; ok {
			return p.access, nil
		}
		return httpx.AccessOpen, nil // nothing is there
	}
	use := trust.Write
	switch string(ctx.Method()) {
	case fasthttp.MethodOptions:
		return httpx.AccessOpen, nil
	case fasthttp.MethodGet, fasthttp.MethodHead:
		if !s.cfg.Guard.ClosedToReaders() {
			return httpx.AccessOpen, nil
		}
		use = trust.Read
	}
	p, err := blob.ParsePath(path)
	if err != nil {
		return httpx.AccessOpen, nil //nolint:nilerr // the handler says it in its own words, and changes nothing
	}
	return httpx.AccessOpen, s.cfg.Guard.Secret().Check(use, tokenOf(ctx), p.FileID)
}

// tokenParam is the parameter that may hold a token.
const tokenParam = "jwt"

// tokenOf returns the token of a request, from where clients of SeaweedFS put it.
func tokenOf(ctx *fasthttp.RequestCtx) string {
	if len(ctx.URI().QueryString()) > 0 {
		if token := ctx.QueryArgs().Peek(tokenParam); len(token) > 0 {
			return string(token)
		}
	}
	return trust.Bearer(string(ctx.Request.Header.Peek(fasthttp.HeaderAuthorization)))
}
