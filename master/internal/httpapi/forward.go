package httpapi

import (
	"context"
	"errors"
	"fmt"

	"github.com/valyala/fasthttp"

	"weed/client"
	"weed/internal/http/httpx"
	"weed/internal/task/outage"
	"weed/internal/wire"
	"weed/master/internal/leadership"
	"weed/master/internal/node"
)

// passOn forwards a request to the leader, and sends the leader's response.
func (api *Server) passOn(ctx *fasthttp.RequestCtx, how *passing) {
	to, ok := api.leadership.OtherLeader()
	if !ok || len(ctx.Request.Header.Peek(wire.HeaderForwarded)) > 0 {
		api.fail(ctx, node.ErrNoLeader)
		return
	}
	if how.by != nil {
		how.by(api, ctx, to)
		return
	}
	if !how.open && !api.cfg.Guard.Permit(ctx) {
		return
	}
	body, err := httpx.ReadBody(ctx, api.beats, formLimit)
	if err != nil {
		api.fail(ctx, err)
		return
	}
	defer body.Release()
	call, cancel := to.ForThis(how.grace)
	defer cancel()
	api.askLeader(call, api.node.Client, ctx, leaderRequest(to, ctx, body.Bytes))
}

// passSubmitOn forwards /submit to the leader. A large file is cut here, so that the leader gets chunks.
func (api *Server) passSubmitOn(ctx *fasthttp.RequestCtx, to *leadership.Allegiance) {
	if !api.cfg.Guard.Permit(ctx) {
		return
	}
	body, large, err := httpx.ReadOrStream(ctx, api.Submits, api.cfg.Cut.BlobBytes)
	switch {
	case err != nil:
		api.fail(ctx, err)
	case large != nil:
		api.submitLarge(ctx, large)
	default:
		defer body.Release()
		api.askLeader(to.Ctx, api.node.Client, ctx, leaderRequest(to, ctx, body.Bytes))
	}
}

// leaderRequest returns the request of ctx with its body, addressed to the leader.
func leaderRequest(a *leadership.Allegiance, ctx *fasthttp.RequestCtx, body []byte) *client.Request {
	return &client.Request{
		Method: httpx.View(ctx.Method()), Host: a.Leader, Path: httpx.View(ctx.URI().RequestURI()),
		ContentType: httpx.View(ctx.Request.Header.ContentType()), Body: body, Header: putHeaders(ctx, nil),
	}
}

var leaderSilent = outage.Kind{Began: "the leader did not respond", Over: "the leader responds again"}

// askLeader sends a request to the leader, which is the request's Host, and passes the response on to the client.
func (api *Server) askLeader(within context.Context, c *client.Client, ctx *fasthttp.RequestCtx, request *client.Request) {
	request.Header = append(request.Header, client.Field{Name: wire.HeaderForwarded, Value: "1"})
	getsToken := api.nameCaller(ctx, request)
	request.AnswerField = func(name, value []byte) {
		if string(name) == wire.HeaderRefusal || getsToken && string(name) == fasthttp.HeaderAuthorization {
			ctx.Response.Header.SetBytesKV(name, value)
		}
	}
	status, answer, err := c.Forward(within, request, nil)
	if errors.Is(err, client.ErrTooLarge) && ctx.IsGet() { // such as the volume list of a large cluster, which the leader can send directly
		httpx.Redirect(ctx, fasthttp.StatusTemporaryRedirect, []byte(httpx.Scheme(ctx)+request.Host+request.Path))
		return
	}
	if err != nil {
		api.node.Troubles.Note(&leaderSilent, request.Host, err, "leader", request.Host, "path", string(ctx.Path()))
		api.fail(ctx, node.ErrNoLeader)
		return
	}
	if api.node.Troubles.Any() {
		api.node.Troubles.Note(&leaderSilent, request.Host, nil, "leader", request.Host)
	}
	if status == fasthttp.StatusServiceUnavailable {
		ctx.Response.Header.Set(fasthttp.HeaderRetryAfter, "1")
	}
	httpx.RawJSON(ctx, status, answer)
}

// redirectByLeader redirects a request for a blob, after a lookup at the leader.
func (api *Server) redirectByLeader(ctx *fasthttp.RequestCtx, to *leadership.Allegiance) {
	id, ok := blobPath(ctx)
	if !ok {
		return
	}
	var answer Found
	err := api.node.Client.GetJSON(to.Ctx, to.Leader, "/dir/lookup?volumeId="+id.String(), &answer)
	switch {
	case errors.Is(err, client.ErrNotFound):
		err = fmt.Errorf("volume %d %w", id, node.ErrNotFound)
	case err != nil || len(answer.Locations) == 0:
		if err == nil {
			err = errors.New("it names no server of the volume")
		}
		api.node.Troubles.Note(&leaderSilent, to.Leader, err, "leader", to.Leader, "path", string(ctx.Path()))
		err = node.ErrNoLeader
	}
	if err != nil {
		api.fail(ctx, err)
		return
	}
	api.redirect(ctx, len(answer.Locations), func(i int) string { return answer.Locations[i].PublicURL })
}
