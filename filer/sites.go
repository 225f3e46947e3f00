package filer

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"net/http"

	"github.com/valyala/fasthttp"

	"weed/filer/internal/sites"
	"weed/internal/http/httpx"
	"weed/internal/wire"
)

// SharedUsers are the users that a site shares with another site, and takes from it. *keyring.Ring is one.
type SharedUsers = sites.Users

// SitePort serves other sites on the port of an S3 gateway.
type SitePort struct {
	sites *sites.Service
	links *sites.Metrics
	life  context.Context
	guard *httpx.Guard
	log   *slog.Logger
}

// Handle answers a call of another site. The call proves the key of its link by itself.
func (p SitePort) Handle(ctx *fasthttp.RequestCtx) {
	body := httpx.Stream(ctx)
	if body == nil {
		body = http.NoBody
	}
	response, name, err := p.sites.Answer(p.life, string(ctx.Request.Header.Peek(sites.HeaderLink)), body)
	switch {
	case errors.Is(err, sites.ErrUnknown):
		httpx.SetCaller(ctx, p.guard.WrongLogin(ctx))
		httpx.Error(ctx, http.StatusUnauthorized, err.Error())
	case err != nil:
		p.log.Debug("a call of another site was not served", "error", err)
		httpx.Error(ctx, http.StatusServiceUnavailable, "this site can't read its links now")
	default:
		httpx.SetCaller(ctx, httpx.Caller{Proof: httpx.ByKey, Name: "site " + name})
		ctx.SetContentType("application/octet-stream")
		ctx.Response.SetBodyRaw(response)
	}
}

// Trouble returns the first problem of a link with another site, or "". It answers from memory.
func (p SitePort) Trouble() string { return p.links.Trouble() }

// IssueKey carries out the JSON of an order for the key of a link, and returns the JSON of the result. The caller has checked that
// an administrator has sent the order.
func (p SitePort) IssueKey(ctx context.Context, order []byte) ([]byte, error) {
	var o wire.SiteOrder
	if err := json.Unmarshal(order, &o); err != nil {
		return nil, err
	}
	o.Do = wire.SiteKey
	result, err := p.sites.Do(ctx, &o)
	if err != nil {
		return nil, err
	}
	return json.Marshal(&result)
}
