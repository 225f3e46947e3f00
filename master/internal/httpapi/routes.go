package httpapi

import (
	"time"

	"github.com/valyala/fasthttp"

	"weed/internal/httpx"
	"weed/internal/wire"
	"weed/master/internal/leadership"
	"weed/master/internal/node"
)

// ownRoute is a path on which every master answers by itself.
type ownRoute struct {
	access httpx.Access // in a cluster with a secret
	serve  func(*Server, *fasthttp.RequestCtx)
}

var ownRoutes = map[string]ownRoute{
	wire.PathHeartbeat:       {httpx.AccessSecret, (*Server).serveHeartbeat},
	wire.PathHeartbeatPacked: {httpx.AccessSecret, (*Server).serveHeartbeat},
	wire.PathCommands:        {httpx.AccessSecret, (*Server).serveCommands},
	"/cluster/status":        {httpx.AccessStatus, (*Server).serveCluster},
	"/":                      {httpx.AccessStatus, (*Server).serveCluster}, // where clients see whether anyone is there
	"/healthz":               {httpx.AccessOpen, (*Server).serveHealth},
	"/cluster/healthz":       {httpx.AccessOpen, (*Server).serveHealth},
	"/stats/health":          {httpx.AccessOpen, (*Server).serveHealth},
	"/readyz":                {httpx.AccessOpen, (*Server).serveReady},
	"/metrics":               {httpx.AccessStatus, (*Server).serveMetrics},
	"/dir/lookup":            {httpx.AccessOpen, (*Server).serveLookup},
	"/vol/lookup":            {httpx.AccessOpen, (*Server).serveVolumeLookup},
}

// Route hands a request to its handler: here what every master answers, the rest to the leader.
func (api *Server) Route(ctx *fasthttp.RequestCtx) {
	if r, ok := ownRoutes[string(ctx.Path())]; ok {
		r.serve(api, ctx)
	} else if r, ok := leaderRoutes[string(ctx.Path())]; ok {
		api.byLeader(ctx, &r)
	} else {
		api.serveRedirect(ctx)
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

func (api *Server) serveMetrics(ctx *fasthttp.RequestCtx) {
	if httpx.Allow(ctx, fasthttp.MethodGet) {
		api.scrape(ctx)
	}
}

// leaderRoute is a path on which only the leader answers, here or by one more hop.
type leaderRoute struct {
	methods []string     // HEAD among them where GET changes nothing
	early   bool         // a new leader answers while it fills its topology
	decides bool         // it changes something, by what the query or a form says
	access  httpx.Access // in a cluster with a secret
	serve   func(session, *fasthttp.RequestCtx)
	passing
}

// passing is how another master has the leader answer. The leader sees the address of that master instead of the client's, so
// its guard is asked before.
type passing struct {
	open  bool          // no guard is asked: everybody may ask, or the sender was judged before
	grace time.Duration // see allegiance.ForThis
	// by answers with the help of the leader, if it is not to get the same request.
	by func(*Server, *fasthttp.RequestCtx, *leadership.Allegiance)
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
	"/dir/assign":       {methods: []string{fasthttp.MethodGet, fasthttp.MethodHead, fasthttp.MethodPost}, access: httpx.AccessTokens, early: true, serve: by(blobRoutes.serveAssign)},
	"/submit":           {methods: onlyPost, access: httpx.AccessTokens, serve: by(blobRoutes.serveSubmit), passing: passing{by: (*Server).passSubmitOn}},
	"/dir/status":       {methods: onlyGet, access: httpx.AccessStatus, serve: by(statusRoutes.serveDirStatus), passing: asIs},
	"/vol/status":       {methods: onlyGet, access: httpx.AccessStatus, serve: by(statusRoutes.serveVolumeStatus), passing: asIs},
	"/vol/balance":      {methods: onlyGet, access: httpx.AccessStatus, serve: by(statusRoutes.serveBalance), passing: asIs},
	"/vol/grow":         {methods: getPost, decides: true, access: httpx.AccessAdmin, serve: by(adminRoutes.serveGrow)},
	"/col/delete":       {methods: getDrop, decides: true, access: httpx.AccessAdmin, serve: by(adminRoutes.serveCollectionDelete)},
	"/delete":           {methods: onlyPost, decides: true, access: httpx.AccessAdmin, serve: by(blobRoutes.serveDelete)},
	"/vol/vacuum":       {methods: getPost, decides: true, access: httpx.AccessAdmin, serve: by(adminRoutes.serveVacuum)},
	"/vol/mark":         {methods: onlyPost, decides: true, access: httpx.AccessAdmin, serve: by(adminRoutes.serveMark)},
	"/vol/move":         {methods: onlyPost, decides: true, access: httpx.AccessAdmin, serve: by(adminRoutes.serveMove)},
	"/vol/replicate":    {methods: onlyPost, decides: true, access: httpx.AccessAdmin, serve: by(adminRoutes.serveReplicate)},
	"/vol/adopt":        {methods: onlyPost, decides: true, access: httpx.AccessAdmin, serve: by(adminRoutes.serveAdopt)},
	"/server/drain":     {methods: onlyPost, decides: true, access: httpx.AccessAdmin, serve: by(adminRoutes.serveDrain)},
	"/server/giveup":    {methods: onlyPost, decides: true, access: httpx.AccessAdmin, serve: by(adminRoutes.serveGiveUp)},
	"/cluster/remove":   {methods: onlyPost, decides: true, access: httpx.AccessAdmin, serve: by(adminRoutes.serveRemove), passing: passing{grace: node.RaftTimeout}},
	"/cluster/transfer": {methods: onlyPost, decides: true, access: httpx.AccessAdmin, serve: by(adminRoutes.serveTransfer), passing: passing{grace: node.RaftTimeout}},

	wire.PathOverview: {methods: onlyGet, access: httpx.AccessStatus, serve: by(statusRoutes.serveOverview), passing: asIs},
	wire.PathFront:    {methods: onlyPost, access: httpx.AccessSecret, serve: by(internalRoutes.serveFront), passing: asIs},
	wire.PathFronts:   {methods: onlyGet, access: httpx.AccessSecret, serve: by(internalRoutes.serveFronts), passing: asIs},

	wire.PathStalled: {methods: onlyPost, access: httpx.AccessTokens, serve: by(blobRoutes.serveStalled)},
	wire.PathAbandon: {methods: onlyPost, access: httpx.AccessTokens, serve: by(blobRoutes.serveAbandon)},

	wire.PathConfigure:     {methods: onlyPost, access: httpx.AccessSecret, serve: by(internalRoutes.serveConfigure), passing: asIs},
	wire.PathConfigureMany: {methods: onlyPost, access: httpx.AccessSecret, serve: by(internalRoutes.serveConfigureMany), passing: asIs},

	wire.PathS3Keys:      {methods: onlyGet, access: httpx.AccessSecret, serve: by(internalRoutes.serveS3Keys), passing: asIs},
	wire.PathS3KeyPut:    {methods: onlyPost, access: httpx.AccessSecret, serve: by(internalRoutes.serveS3KeyPut), passing: asIs},
	wire.PathS3KeyRemove: {methods: onlyPost, access: httpx.AccessSecret, serve: by(internalRoutes.serveS3KeyRemove), passing: asIs},
}

// byLeader has the leader answer. Which methods a path takes every master says by itself.
func (api *Server) byLeader(ctx *fasthttp.RequestCtx, r *leaderRoute) {
	if !httpx.AllowOnly(ctx, r.methods...) {
		if string(ctx.Path()) == "/submit" && !ctx.IsOptions() {
			httpx.Error(ctx, fasthttp.StatusMethodNotAllowed, "Only submit via POST!") // which clients know
		}
		return
	}
	t := api.leadership.Leading()
	if t == nil && r.early {
		t = api.leadership.Beginning()
	}
	if t == nil {
		api.passOn(ctx, &r.passing)
	} else if !r.decides || api.decides(ctx) {
		r.serve(session{api, t}, ctx)
	}
}
