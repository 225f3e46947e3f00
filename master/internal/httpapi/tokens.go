package httpapi

import (
	"net/url"

	"github.com/valyala/fasthttp"

	"weed/client"
	"weed/internal/auth"
	"weed/internal/blob"
	"weed/internal/httpx"
	"weed/internal/trust"
	"weed/internal/wire"
)

// grant adds the token to write or read count blobs from fid on to a response, where clients of SeaweedFS look for it. A
// caller with the secret creates its own token, unless it is a master that asks for a client.
func (api *Server) grant(ctx *fasthttp.RequestCtx, use trust.Use, fid blob.FileID, count uint64) {
	t := api.cfg.Guard.Peers()
	if t == nil || httpx.Trusted(ctx) && len(ctx.Request.Header.Peek(wire.HeaderForwarded)) == 0 {
		return
	}
	ctx.Response.Header.Set(fasthttp.HeaderAuthorization, "BEARER "+t.SignFor(api.cfg.Guard.Caller(ctx).Name, use, fid, count, api.cfg.TokenLife))
}

// writeUse returns which token to write a client asks for.
func writeUse(ctx *fasthttp.RequestCtx) trust.Use {
	if ctx.QueryArgs().GetBool("cm") {
		return trust.Manifest
	}
	return trust.Write
}

// wanted returns which token a lookup asks for, and the right that this takes.
func wanted(ctx *fasthttp.RequestCtx) (trust.Use, auth.Right) {
	if string(ctx.QueryArgs().Peek("read")) == "yes" {
		return trust.Read, auth.ReadBlobs
	}
	return writeUse(ctx), auth.WriteBlobs
}

// grantAgain gives a client that looks a blob up the token that it wants, if it may have one.
func (api *Server) grantAgain(ctx *fasthttp.RequestCtx) {
	use, right := wanted(ctx)
	if fid, err := blob.ParseFileID(param(ctx, "fileId")); err == nil && api.cfg.Guard.Has(ctx, right) {
		api.grant(ctx, use, fid, 1)
	}
}

// readToken returns the token that goes into the URL to which a reader of a blob is sent, "" if it needs none or may have none.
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

// takeGrant has the leader's answer give the token to the client as well. The leader knows only this master, so who may have
// one is judged here.
func (api *Server) takeGrant(ctx *fasthttp.RequestCtx, request *client.Request) {
	g := api.cfg.Guard
	if g.Peers() == nil {
		return
	}
	request.Header = append(request.Header, client.Field{Name: wire.HeaderCaller, Value: url.QueryEscape(g.Caller(ctx).Name)})
	if _, right := wanted(ctx); !g.Has(ctx, right) {
		return
	}
	request.AnswerField = func(name, value []byte) {
		if string(name) == fasthttp.HeaderAuthorization {
			ctx.Response.Header.SetBytesKV(name, value)
		}
	}
}
