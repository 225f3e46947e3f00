package master

import (
	"time"

	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/valyala/fasthttp"

	"weed/internal/httpx"
	"weed/internal/wire"
)

// ownRoute is a path on which every master answers by itself.
type ownRoute struct {
	access httpx.Access // in a cluster with a secret
	serve  func(*Master, *fasthttp.RequestCtx)
}

var ownRoutes = map[string]ownRoute{
	wire.PathHeartbeat:       {httpx.AccessSecret, (*Master).serveHeartbeat},
	wire.PathHeartbeatPacked: {httpx.AccessSecret, (*Master).serveHeartbeat},
	wire.PathCommands:        {httpx.AccessSecret, (*Master).serveCommands},
	"/cluster/status":        {httpx.AccessStatus, (*Master).serveCluster},
	"/":                      {httpx.AccessStatus, (*Master).serveCluster}, // where clients see whether anyone is there
	"/healthz":               {httpx.AccessOpen, (*Master).serveHealth},
	"/cluster/healthz":       {httpx.AccessOpen, (*Master).serveHealth},
	"/stats/health":          {httpx.AccessOpen, (*Master).serveHealth},
	"/readyz":                {httpx.AccessOpen, (*Master).serveReady},
	"/metrics":               {httpx.AccessStatus, (*Master).serveMetrics},
	"/dir/lookup":            {httpx.AccessOpen, (*Master).serveLookup},
	"/vol/lookup":            {httpx.AccessOpen, (*Master).serveVolumeLookup},
}

// route hands a request to its handler: here what every master answers, the rest to the leader.
func (m *Master) route(ctx *fasthttp.RequestCtx) {
	if r, ok := ownRoutes[string(ctx.Path())]; ok {
		r.serve(m, ctx)
	} else if r, ok := leaderRoutes[string(ctx.Path())]; ok {
		m.byLeader(ctx, &r)
	} else {
		m.serveRedirect(ctx)
	}
}

// accessOf says who may send a request in a cluster with a secret.
func accessOf(ctx *fasthttp.RequestCtx) (httpx.Access, error) {
	if r, ok := ownRoutes[string(ctx.Path())]; ok {
		return r.access, nil
	}
	if r, ok := leaderRoutes[string(ctx.Path())]; ok {
		return r.access, nil
	}
	return httpx.AccessOpen, nil // a redirect to a blob, whose server judges what comes
}

// changes reports whether a request belongs into the audit log. Some of them come by GET.
func changes(ctx *fasthttp.RequestCtx) bool {
	return leaderRoutes[string(ctx.Path())].decides || string(ctx.Path()) == "/submit"
}

func (m *Master) serveMetrics(ctx *fasthttp.RequestCtx) {
	if httpx.Allow(ctx, fasthttp.MethodGet) {
		m.metrics.page(ctx)
	}
}

// leaderRoute is a path on which only the leader answers, here or by one more hop.
type leaderRoute struct {
	methods []string     // HEAD among them where GET changes nothing
	early   bool         // a new leader answers while it fills its topology
	decides bool         // it changes something, by what the query or a form says
	access  httpx.Access // in a cluster with a secret
	serve   func(*term, *fasthttp.RequestCtx)
	passing
}

// passing is how another master has the leader answer. The leader sees the address of that master instead of the client's, so
// its guard is asked before.
type passing struct {
	open  bool          // no guard is asked: everybody may ask, or the sender was judged before
	grace time.Duration // see allegiance.forThis
	// by answers with the help of the leader, if it is not to get the same request.
	by func(*Master, *fasthttp.RequestCtx, *allegiance)
}

// asIs is for what everybody may ask.
var asIs = passing{open: true}

var (
	onlyGet  = []string{fasthttp.MethodGet, fasthttp.MethodHead}
	onlyPost = []string{fasthttp.MethodPost}
	getPost  = []string{fasthttp.MethodGet, fasthttp.MethodPost}
	getDrop  = []string{fasthttp.MethodGet, fasthttp.MethodPost, fasthttp.MethodDelete}
)

var leaderRoutes = map[string]leaderRoute{
	"/dir/assign":       {methods: []string{fasthttp.MethodGet, fasthttp.MethodHead, fasthttp.MethodPost}, access: httpx.AccessTokens, early: true, serve: (*term).serveAssign},
	"/submit":           {methods: onlyPost, access: httpx.AccessTokens, serve: (*term).serveSubmit, passing: passing{by: (*Master).passSubmitOn}},
	"/dir/status":       {methods: onlyGet, access: httpx.AccessStatus, serve: (*term).serveDirStatus, passing: asIs},
	"/vol/status":       {methods: onlyGet, access: httpx.AccessStatus, serve: (*term).serveVolumeStatus, passing: asIs},
	"/vol/balance":      {methods: onlyGet, access: httpx.AccessStatus, serve: (*term).serveBalance, passing: asIs},
	"/vol/grow":         {methods: getPost, decides: true, access: httpx.AccessAdmin, serve: (*term).serveGrow},
	"/col/delete":       {methods: getDrop, decides: true, access: httpx.AccessAdmin, serve: (*term).serveCollectionDelete},
	"/delete":           {methods: onlyPost, decides: true, access: httpx.AccessAdmin, serve: (*term).serveDelete},
	"/vol/vacuum":       {methods: getPost, decides: true, access: httpx.AccessAdmin, serve: (*term).serveVacuum},
	"/vol/mark":         {methods: onlyPost, decides: true, access: httpx.AccessAdmin, serve: (*term).serveMark},
	"/vol/move":         {methods: onlyPost, decides: true, access: httpx.AccessAdmin, serve: (*term).serveMove},
	"/vol/replicate":    {methods: onlyPost, decides: true, access: httpx.AccessAdmin, serve: (*term).serveReplicate},
	"/vol/adopt":        {methods: onlyPost, decides: true, access: httpx.AccessAdmin, serve: (*term).serveAdopt},
	"/server/drain":     {methods: onlyPost, decides: true, access: httpx.AccessAdmin, serve: (*term).serveDrain},
	"/server/giveup":    {methods: onlyPost, decides: true, access: httpx.AccessAdmin, serve: (*term).serveGiveUp},
	"/cluster/remove":   {methods: onlyPost, decides: true, access: httpx.AccessAdmin, serve: (*term).serveRemove, passing: passing{grace: raftTimeout}},
	"/cluster/transfer": {methods: onlyPost, decides: true, access: httpx.AccessAdmin, serve: (*term).serveTransfer, passing: passing{grace: raftTimeout}},

	wire.PathOverview: {methods: onlyGet, access: httpx.AccessStatus, serve: (*term).serveOverview, passing: asIs},
	wire.PathFront:    {methods: onlyPost, access: httpx.AccessSecret, serve: (*term).serveFront, passing: asIs},
	wire.PathFronts:   {methods: onlyGet, access: httpx.AccessSecret, serve: (*term).serveFronts, passing: asIs},

	wire.PathStalled: {methods: onlyPost, access: httpx.AccessTokens, serve: (*term).serveStalled},
	wire.PathAbandon: {methods: onlyPost, access: httpx.AccessTokens, serve: (*term).serveAbandon},

	wire.PathConfigure:     {methods: onlyPost, access: httpx.AccessSecret, serve: (*term).serveConfigure, passing: asIs},
	wire.PathConfigureMany: {methods: onlyPost, access: httpx.AccessSecret, serve: (*term).serveConfigureMany, passing: asIs},

	wire.PathS3Keys:      {methods: onlyGet, access: httpx.AccessSecret, serve: (*term).serveS3Keys, passing: asIs},
	wire.PathS3KeyPut:    {methods: onlyPost, access: httpx.AccessSecret, serve: (*term).serveS3KeyPut, passing: asIs},
	wire.PathS3KeyRemove: {methods: onlyPost, access: httpx.AccessSecret, serve: (*term).serveS3KeyRemove, passing: asIs},
}

// byLeader has the leader answer. Which methods a path takes every master says by itself.
func (m *Master) byLeader(ctx *fasthttp.RequestCtx, r *leaderRoute) {
	if !httpx.AllowOnly(ctx, r.methods...) {
		if string(ctx.Path()) == "/submit" && !ctx.IsOptions() {
			httpx.Error(ctx, fasthttp.StatusMethodNotAllowed, "Only submit via POST!") // which clients know
		}
		return
	}
	t := m.leading()
	if t == nil && r.early {
		t = m.inForce(m.filling.Load())
	}
	if t == nil {
		m.passOn(ctx, &r.passing)
	} else if !r.decides || t.decides(ctx) {
		r.serve(t, ctx)
	}
}

// metricsPage serves the registry.
func metricsPage(m *Master) fasthttp.RequestHandler {
	return httpx.Std(promhttp.HandlerFor(m.deps.Registry, promhttp.HandlerOpts{}))
}
