package master

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/valyala/fasthttp"

	"weed/client"
	"weed/internal/httpx"
	"weed/internal/outage"
	"weed/internal/wire"
)

// otherLeader returns the allegiance to the leader if that is another master. Readiness and the passing on of requests
// both go by it, so that a master which says that it is ready can pass the next request on.
func (m *Master) otherLeader() (to *allegiance, ok bool) {
	to = m.allegiance.Load()
	return to, to != nil && to.leader != "" && to.leader != m.cfg.Address
}

// allegiance is to a leader, "" for none, for as long as it leads.
type allegiance struct {
	leader string
	ctx    context.Context // of calls to it: a leader that hangs is left as soon as it is deposed
	end    context.CancelFunc
}

// forThis returns the context of a call to the leader. A call whose very purpose may be another leader goes on
// for a grace when there is one.
func (a *allegiance) forThis(grace time.Duration) (context.Context, context.CancelFunc) {
	if grace == 0 {
		return a.ctx, func() {}
	}
	ctx, end := context.WithCancel(context.WithoutCancel(a.ctx))
	stop := context.AfterFunc(a.ctx, func() { time.AfterFunc(grace, end) })
	return ctx, func() {
		stop()
		end()
	}
}

// followLeader keeps the allegiance until ctx ends.
func (m *Master) followLeader(ctx context.Context) {
	for {
		changes := m.store.LeaderChanges()
		leader, _ := m.store.Leader()
		if before := m.allegiance.Load(); before == nil || before.leader != leader {
			now := &allegiance{leader: leader}
			now.ctx, now.end = context.WithCancel(m.calls)
			m.allegiance.Store(now)
			if before != nil {
				before.end()
			}
		}
		select {
		case <-changes:
		case <-ctx.Done():
			m.allegiance.Load().end()
			return
		}
	}
}

// passOn answers for the leader by asking it.
func (m *Master) passOn(ctx *fasthttp.RequestCtx, how *passing) {
	to, ok := m.otherLeader()
	if !ok || len(ctx.Request.Header.Peek(wire.HeaderForwarded)) > 0 {
		m.fail(ctx, errNoLeader)
		return
	}
	if how.by != nil {
		how.by(m, ctx, to)
		return
	}
	if !how.open && !m.cfg.Guard.Permit(ctx) {
		return
	}
	body, err := httpx.ReadBody(ctx, m.beats, formLimit)
	if err != nil {
		m.fail(ctx, err)
		return
	}
	defer body.Release()
	call, cancel := to.forThis(how.grace)
	defer cancel()
	m.askLeader(call, ctx, to.request(ctx, body.Bytes))
}

// passSubmitOn has the leader store a blob. A larger file is cut here, so that the leader gets chunks.
func (m *Master) passSubmitOn(ctx *fasthttp.RequestCtx, to *allegiance) {
	if !m.cfg.Guard.Permit(ctx) {
		return
	}
	body, large, err := httpx.ReadOrStream(ctx, m.submits, m.cfg.cut.blobBytes)
	switch {
	case err != nil:
		m.fail(ctx, err)
	case large != nil:
		m.submitLarge(ctx, large)
	default:
		defer body.Release()
		m.askLeader(to.ctx, ctx, to.request(ctx, body.Bytes))
	}
}

// request returns the request that ctx is about, with its body, as it goes to the leader.
func (a *allegiance) request(ctx *fasthttp.RequestCtx, body []byte) *client.Request {
	return &client.Request{
		Method: view(ctx.Method()), Host: a.leader, Path: view(ctx.URI().RequestURI()),
		ContentType: view(ctx.Request.Header.ContentType()), Body: body, Header: putHeaders(ctx, nil),
	}
}

var leaderSilent = outage.Kind{Began: "the leader did not answer", Over: "the leader answers again"}

// askLeader answers a request by what the leader, which is the request's Host, says to it.
func (m *Master) askLeader(within context.Context, ctx *fasthttp.RequestCtx, request *client.Request) {
	request.Header = append(request.Header, client.Field{Name: wire.HeaderForwarded, Value: "1"})
	m.takeGrant(ctx, request)
	status, answer, err := m.client.Forward(within, request, nil)
	if errors.Is(err, client.ErrTooLarge) && ctx.IsGet() { // such as the volumes of a large cluster: the leader can send them itself
		httpx.Redirect(ctx, fasthttp.StatusTemporaryRedirect, []byte(httpx.Scheme(ctx)+request.Host+request.Path))
		return
	}
	if err != nil {
		m.troubles.Note(&leaderSilent, request.Host, err, "leader", request.Host, "path", string(ctx.Path()))
		m.fail(ctx, errNoLeader)
		return
	}
	if m.troubles.Any() {
		m.troubles.Note(&leaderSilent, request.Host, nil, "leader", request.Host)
	}
	if status == fasthttp.StatusServiceUnavailable {
		ctx.Response.Header.Set(fasthttp.HeaderRetryAfter, "1")
	}
	httpx.RawJSON(ctx, status, answer)
}

// redirectByLeader redirects a request for a blob by what the leader knows.
func (m *Master) redirectByLeader(ctx *fasthttp.RequestCtx, to *allegiance) {
	id, ok := blobPath(ctx)
	if !ok {
		return
	}
	var answer found
	err := m.client.GetJSON(to.ctx, to.leader, "/dir/lookup?volumeId="+id.String(), &answer)
	switch {
	case errors.Is(err, client.ErrNotFound):
		err = fmt.Errorf("volume %d %w", id, errNotFound)
	case err != nil || len(answer.Locations) == 0:
		if err == nil {
			err = errors.New("it names no server of the volume")
		}
		m.troubles.Note(&leaderSilent, to.leader, err, "leader", to.leader, "path", string(ctx.Path()))
		err = errNoLeader
	}
	if err != nil {
		m.fail(ctx, err)
		return
	}
	m.redirect(ctx, len(answer.Locations), func(i int) string { return answer.Locations[i].PublicURL })
}
