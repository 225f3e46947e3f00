package httpapi

import (
	"net/url"

	"github.com/valyala/fasthttp"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/http/httpx"
	"weed/internal/security/auth"
	"weed/internal/security/trust"
	"weed/internal/wire"
)

// grant adds a token for count blobs from fid on to the response, in the header where SeaweedFS clients look for it. A caller with the
// secret signs its own tokens and gets none, unless it is a master that forwards a client's request.
func (api *Server) grant(ctx *fasthttp.RequestCtx, use trust.Use, fid blob.FileID, count uint64) {
	t := api.cfg.Guard.Peers()
	if t == nil || httpx.Trusted(ctx) && len(ctx.Request.Header.Peek(wire.HeaderForwarded)) == 0 {
		return
	}
	ctx.Response.Header.Set(fasthttp.HeaderAuthorization, "BEARER "+t.SignFor(api.cfg.Guard.Caller(ctx).Name, use, fid, count, api.cfg.TokenLife))
}

// writeUse returns the kind of write token that a client asks for.
func writeUse(ctx *fasthttp.RequestCtx) trust.Use {
	if ctx.QueryArgs().GetBool("cm") {
		return trust.Manifest
	}
	return trust.Write
}

// wanted returns the kind of token that a lookup asks for, and the right that this token requires.
func wanted(ctx *fasthttp.RequestCtx) (trust.Use, auth.Right) {
	if string(ctx.QueryArgs().Peek("read")) == "yes" {
		return trust.Read, auth.ReadBlobs
	}
	return writeUse(ctx), auth.WriteBlobs
}

// grantAgain adds the requested token to the response to a lookup, if the client has the right.
func (api *Server) grantAgain(ctx *fasthttp.RequestCtx) {
	use, right := wanted(ctx)
	if fid, err := blob.ParseFileID(param(ctx, "fileId")); err == nil && api.cfg.Guard.Has(ctx, right) {
		api.grant(ctx, use, fid, 1)
	}
}

// readToken returns the token for the URL to which a reader is redirected. It returns "" if the reader needs no
// token or has no right to read.
func (api *Server) readToken(ctx *fasthttp.RequestCtx) string {
	if !api.cfg.Guard.ClosedToReaders() || !ctx.IsGet() && !ctx.IsHead() || !api.cfg.Guard.Has(ctx, auth.ReadBlobs) {
		return ""
	}
	path, err := blob.ParsePath(ctx.Path())
	if err != nil {
		return ""
	}
	return api.cfg.Guard.Peers().Sign(trust.Read, path.FileID, 1, api.cfg.TokenLife)
}

// nameCaller adds the client's name to a request for the leader, and reports whether the client may get the token in the response.
// The leader sees only this master, so the client's right is checked here.
func (api *Server) nameCaller(ctx *fasthttp.RequestCtx, request *client.Request) (getsToken bool) {
	g := api.cfg.Guard
	if g.Peers() == nil {
		return false
	}
	request.Header = append(request.Header, client.Field{Name: wire.HeaderCaller, Value: url.QueryEscape(g.Caller(ctx).Name)})
	_, right := wanted(ctx)
	return g.Has(ctx, right)
}
