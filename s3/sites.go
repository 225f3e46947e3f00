package s3

import (
	"context"
	"net/http"
	"strings"

	"github.com/valyala/fasthttp"

	"weed/internal/http/httpx"
	"weed/internal/security/auth"
	"weed/internal/wire"
	"weed/s3/s3err"
	"weed/s3/signature"
)

// Sites serves the other sites with which buckets are linked.
type Sites interface {
	// Handle answers a call of another site, and checks its key by itself.
	Handle(ctx *fasthttp.RequestCtx)
	// IssueKey carries out the order of an administrator for the key of a link. Order and result are JSON.
	IssueKey(ctx context.Context, order []byte) ([]byte, error)
}

// isSiteCall reports whether a request is for Sites. In S3 a POST without a query never has a key, and no bucket has such a name.
func isSiteCall(ctx *fasthttp.RequestCtx) bool {
	uri := text(ctx.Request.Header.RequestURI())
	return (uri == wire.PathSiteLink || uri == wire.PathSiteKey || uri == wire.PathSiteKey+"?") && ctx.IsPost()
}

// isAudited leaves the calls of other sites out of the audit log, unless they are refused. They come every second, and the home has logged the changes.
func isAudited(ctx *fasthttp.RequestCtx) bool {
	return !httpx.IsRead(ctx) && text(ctx.Request.Header.RequestURI()) != wire.PathSiteLink
}

// serveSite answers a request for Sites, and reports whether it was one.
func (s *Server) serveSite(ctx *fasthttp.RequestCtx) bool {
	if s.links == nil || !isSiteCall(ctx) {
		return false
	}
	if text(ctx.Request.Header.RequestURI()) == wire.PathSiteLink {
		s.links.Handle(ctx)
		return true
	}
	c := s.newExchange(ctx)
	defer c.release()
	if result, err := c.issueSiteKey(); err != nil {
		c.fail(err)
	} else {
		c.Reply.Set("Cache-Control", "no-store")
		httpx.RawJSON(ctx, http.StatusOK, result)
	}
	if c.wrongLogin.Err != nil {
		httpx.SetCaller(ctx, c.wrongLogin)
	}
	httpx.Concerns(ctx, "site.key")
	return true
}

func (c *exchange) issueSiteKey() ([]byte, error) {
	c.Head = c.readHead()
	c.Forwarded, c.Prefix = true, c.Client.Prefix
	if err := c.JoinFields(); err != nil {
		return nil, err
	}
	if err := c.readDocument(maxAccountCallBytes); err != nil {
		return nil, err
	}
	order := c.document.body.Bytes
	accessKey, err := c.verifyAccountCall("s3", order)
	if err != nil {
		return nil, c.unidentified(err)
	}
	who := c.server.keys.Of(auth.WithToken(accessKey, signature.SessionToken(&c.Call)))
	httpx.SetCaller(c.http, httpx.Caller{Proof: httpx.ByKey, Name: who.Name, Key: strings.Clone(accessKey)})
	if accessKey == "" || !who.May(auth.Administer, "") {
		return nil, s3err.AccessDenied.Because("Only a user with the action Admin may issue the key of a link.")
	}
	result, err := c.server.links.IssueKey(c.Ctx, order)
	if err != nil {
		return nil, s3err.InvalidRequest.Because("%v", err)
	}
	return result, nil
}
