package master

import (
	"github.com/valyala/fasthttp"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/httpx"
	"weed/internal/trust"
	"weed/internal/wire"
)

// grant puts the token to write or read count blobs from fid on into an answer, where clients of SeaweedFS look for it. Who has the
// secret makes its own, but for a master that asks for a client.
func (m *Master) grant(ctx *fasthttp.RequestCtx, use trust.Use, fid blob.FileID, count uint64) {
	t := m.cfg.Guard.Peers()
	if t == nil || httpx.Trusted(ctx) && len(ctx.Request.Header.Peek(wire.HeaderForwarded)) == 0 {
		return
	}
	ctx.Response.Header.Set(fasthttp.HeaderAuthorization, "BEARER "+t.Sign(use, fid, count, m.cfg.TokenLife))
}

// grantAgain gives a client that looks a blob up the token to write or delete it, or with read=yes to read it, if it may
// have one.
func (m *Master) grantAgain(ctx *fasthttp.RequestCtx) {
	use := trust.Write
	if param(ctx, "read") == "yes" {
		use = trust.Read
	}
	if fid, err := blob.ParseFileID(param(ctx, "fileId")); err == nil && m.cfg.Guard.Grants(ctx) {
		m.grant(ctx, use, fid, 1)
	}
}

// readToken returns the token that goes into the URL to which a reader of a blob is sent, "" if it needs none or may have none.
func (m *Master) readToken(ctx *fasthttp.RequestCtx) string {
	if !m.cfg.Guard.ClosedToReaders() || !ctx.IsGet() && !ctx.IsHead() || !m.cfg.Guard.Grants(ctx) {
		return ""
	}
	path, err := blob.ParsePath(ctx.Path())
	if err != nil {
		return ""
	}
	return m.cfg.Guard.Peers().Sign(trust.Read, path.FileID, 1, m.cfg.TokenLife)
}

// takeGrant has the leader's answer give the token to the client as well. The leader knows only this master, so who may have
// one is judged here.
func (m *Master) takeGrant(ctx *fasthttp.RequestCtx, request *client.Request) {
	if m.cfg.Guard.Peers() == nil || !m.cfg.Guard.Grants(ctx) {
		return
	}
	request.AnswerField = func(name, value []byte) {
		if string(name) == fasthttp.HeaderAuthorization {
			ctx.Response.Header.SetBytesKV(name, value)
		}
	}
}
