package httpapi

import (
	"time"

	"github.com/valyala/fasthttp"

	"weed/internal/http/httpx"
	"weed/internal/wire"
	"weed/master/internal/leadership"
	"weed/master/internal/node"
	"weed/master/internal/shared"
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
	wire.PathStoreExchange:   {httpx.AccessSecret, (*Server).serveStoreExchange},
	wire.PathClock:           {httpx.AccessSecret, (*Server).serveClock},
	shared.Path:              {httpx.AccessSecret, serveShared},
	wire.PathExtents:         {httpx.AccessSecret, serveExtents},
	wire.PathRestoreMark:     {httpx.AccessSecret, (*Server).serveRestoreMark},
	wire.PathBackupStatus:    {httpx.AccessSecret, (*Server).serveBackupStatus},
	"/cluster/status":        {httpx.AccessStatus, (*Server).serveCluster},
	"/":                      {httpx.AccessStatus, (*Server).serveCluster}, // clients use it to see whether the master is up
	"/healthz":               {httpx.AccessOpen, (*Server).serveHealth},
	"/cluster/healthz":       {httpx.AccessOpen, (*Server).serveHealth},
	"/stats/health":          {httpx.AccessOpen, (*Server).serveHealth},
	"/readyz":                {httpx.AccessOpen, (*Server).serveReady},
	"/cluster/synced":        {httpx.AccessOpen, (*Server).serveSynced},
	"/metrics":               {httpx.AccessStatus, (*Server).serveMetrics},
	wire.PathMachineMetrics:  {httpx.AccessStatus, (*Server).serveMachineMetrics},
	"/dir/lookup":            {httpx.AccessOpen, (*Server).serveLookup},
	"/vol/lookup":            {httpx.AccessOpen, (*Server).serveVolumeLookup},
}

// Route passes a request to its handler. Any master serves ownRoutes and redirects, and the leader serves leaderRoutes.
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
	return httpx.AccessOpen, nil // a redirect to a blob; the volume server checks the rights
}

// changes reports whether a request belongs in the audit log. Some of these requests use GET.
func changes(ctx *fasthttp.RequestCtx) bool {
	return leaderRoutes[string(ctx.Path())].decides || string(ctx.Path()) == "/submit"
}

func (api *Server) serveMetrics(ctx *fasthttp.RequestCtx) {
	if httpx.Allow(ctx, fasthttp.MethodGet) {
		api.scrape(ctx)
	}
}

func (api *Server) serveMachineMetrics(ctx *fasthttp.RequestCtx) {
	if api.cfg.MachineMetrics == nil {
		httpx.Error(ctx, fasthttp.StatusNotFound, "only weed server -disks has this page: scrape /metrics on each port")
	} else if httpx.Allow(ctx, fasthttp.MethodGet) {
		api.cfg.MachineMetrics(ctx)
	}
}

// leaderRoute is a path that only the leader serves. A follower forwards the request.
type leaderRoute struct {
	methods []string     // includes HEAD if GET changes nothing
	early   bool         // a new leader answers while it fills its topology
	decides bool         // the route changes something, and reads its parameters from the query or a form
	access  httpx.Access // in a cluster with a secret
	serve   func(session, *fasthttp.RequestCtx)
	passing
}

// passing is how a follower forwards a request. The leader sees the follower's address instead of the client's, so
// the follower checks its own guard first.
type passing struct {
	open  bool          // skip the guard: the route is public, or the sender was checked before
	grace time.Duration // see Allegiance.ForThis
	// by handles the request if the leader needs a different request than the client has sent.
	by func(*Server, *fasthttp.RequestCtx, *leadership.Allegiance)
}

// asIs forwards without asking the guard.
var asIs = passing{open: true}

var (
	onlyGet  = []string{fasthttp.MethodGet, fasthttp.MethodHead}
	onlyPost = []string{fasthttp.MethodPost}
	getPost  = []string{fasthttp.MethodGet, fasthttp.MethodPost}
	getDrop  = []string{fasthttp.MethodGet, fasthttp.MethodPost, fasthttp.MethodDelete}
)

var diskRoute = leaderRoute{methods: onlyPost, decides: true, access: httpx.AccessAdmin, serve: by(adminRoutes.serveDiskCommand)}

var leaderRoutes = map[string]leaderRoute{
	"/dir/assign":         {methods: []string{fasthttp.MethodGet, fasthttp.MethodHead, fasthttp.MethodPost}, access: httpx.AccessTokens, early: true, serve: by(blobRoutes.serveAssign)},
	"/submit":             {methods: onlyPost, access: httpx.AccessTokens, serve: by(blobRoutes.serveSubmit), passing: passing{by: (*Server).passSubmitOn}},
	"/dir/status":         {methods: onlyGet, access: httpx.AccessStatus, serve: by(statusRoutes.serveDirStatus), passing: asIs},
	"/vol/status":         {methods: onlyGet, access: httpx.AccessStatus, serve: by(statusRoutes.serveVolumeStatus), passing: asIs},
	"/vol/balance":        {methods: onlyGet, access: httpx.AccessStatus, serve: by(statusRoutes.serveBalance), passing: asIs},
	"/vol/grow":           {methods: getPost, decides: true, access: httpx.AccessAdmin, serve: by(adminRoutes.serveGrow)},
	"/col/delete":         {methods: getDrop, decides: true, access: httpx.AccessAdmin, serve: by(adminRoutes.serveCollectionDelete)},
	"/delete":             {methods: onlyPost, decides: true, access: httpx.AccessAdmin, serve: by(blobRoutes.serveDelete)},
	"/vol/vacuum":         {methods: getPost, decides: true, access: httpx.AccessAdmin, serve: by(adminRoutes.serveVacuum)},
	"/vol/mark":           {methods: onlyPost, decides: true, access: httpx.AccessAdmin, serve: by(adminRoutes.serveMark)},
	"/vol/move":           {methods: onlyPost, decides: true, access: httpx.AccessAdmin, serve: by(adminRoutes.serveMove)},
	"/vol/replicate":      {methods: onlyPost, decides: true, access: httpx.AccessAdmin, serve: by(adminRoutes.serveReplicate)},
	"/vol/adopt":          {methods: onlyPost, decides: true, access: httpx.AccessAdmin, serve: by(adminRoutes.serveAdopt)},
	"/vol/reclaim":        {methods: onlyPost, decides: true, access: httpx.AccessAdmin, serve: by(adminRoutes.serveReclaim)},
	"/vol/forget":         {methods: onlyPost, decides: true, access: httpx.AccessAdmin, serve: by(adminRoutes.serveForget)},
	"/server/drain":       {methods: onlyPost, decides: true, access: httpx.AccessAdmin, serve: by(adminRoutes.serveDrain)},
	"/server/drain/check": {methods: onlyPost, decides: true, access: httpx.AccessAdmin, serve: by(adminRoutes.serveDrainCheck)},
	"/server/forget":      {methods: onlyPost, decides: true, access: httpx.AccessAdmin, serve: by(adminRoutes.serveForgetFront)},
	"/server/giveup":      {methods: onlyPost, decides: true, access: httpx.AccessAdmin, serve: by(adminRoutes.serveGiveUp)},
	"/cluster/remove":     {methods: onlyPost, decides: true, access: httpx.AccessAdmin, serve: by(adminRoutes.serveRemove), passing: passing{grace: node.RaftTimeout}},
	"/cluster/transfer":   {methods: onlyPost, decides: true, access: httpx.AccessAdmin, serve: by(adminRoutes.serveTransfer), passing: passing{grace: node.RaftTimeout}},

	"/vol/replicate/all": {methods: onlyPost, decides: true, access: httpx.AccessAdmin, serve: by(adminRoutes.serveReplicateAll)},
	"/vol/copies":        {methods: onlyPost, decides: true, access: httpx.AccessAdmin, serve: by(adminRoutes.serveCopies)},
	"/vol/copies/status": {methods: onlyGet, access: httpx.AccessStatus, serve: by(statusRoutes.serveCopiesStatus), passing: asIs},

	wire.PathSurvive:    {methods: onlyGet, access: httpx.AccessStatus, serve: by(statusRoutes.serveSurvive), passing: asIs},
	wire.PathSurviveSet: {methods: onlyPost, decides: true, access: httpx.AccessAdmin, serve: by(adminRoutes.serveSurviveSet)},

	"/vol/erasure":      {methods: onlyGet, access: httpx.AccessStatus, serve: by(statusRoutes.serveErasure), passing: asIs},
	"/vol/erasure/set":  {methods: onlyPost, decides: true, access: httpx.AccessAdmin, serve: by(adminRoutes.serveErasureSet)},
	"/vol/erasure/move": {methods: onlyPost, decides: true, access: httpx.AccessAdmin, serve: by(adminRoutes.serveErasureMove)},

	wire.PathDisks:              {methods: onlyGet, access: httpx.AccessStatus, serve: by(statusRoutes.serveDisks), passing: asIs},
	"/disk/" + wire.DiskDrain:   diskRoute,
	"/disk/" + wire.DiskUndrain: diskRoute,
	"/disk/" + wire.DiskReplace: diskRoute,
	"/disk/" + wire.DiskForget:  diskRoute,
	"/disk/" + wire.DiskPlan:    diskRoute,
	"/disk/" + wire.DiskMove:    diskRoute,

	wire.PathHostTrouble:  {methods: onlyPost, access: httpx.AccessSecret, serve: by(internalRoutes.serveHostTrouble), passing: asIs},
	wire.PathMetadataCopy: {methods: onlyPost, access: httpx.AccessSecret, serve: by(internalRoutes.serveMetadataCopy), passing: asIs},

	wire.PathStateDisk:  {methods: onlyPost, access: httpx.AccessSecret, serve: by(internalRoutes.serveStateDisk), passing: asIs},
	wire.PathDiskOrders: {methods: onlyPost, access: httpx.AccessSecret, serve: by(internalRoutes.serveDiskOrders), passing: asIs},
	wire.PathSeatTurn:   {methods: onlyPost, access: httpx.AccessSecret, serve: by(internalRoutes.serveSeatTurn), passing: asIs},
	wire.PathOverview:   {methods: onlyGet, access: httpx.AccessStatus, serve: by(statusRoutes.serveOverview), passing: asIs},
	wire.PathFront:      {methods: onlyPost, access: httpx.AccessSecret, serve: by(internalRoutes.serveFront), passing: asIs},
	wire.PathFailures:   {methods: onlyPost, access: httpx.AccessSecret, serve: by(internalRoutes.serveFailures), passing: asIs},
	wire.PathFronts:     {methods: onlyGet, access: httpx.AccessSecret, serve: by(internalRoutes.serveFronts), passing: asIs},

	wire.PathStores:      {methods: onlyGet, access: httpx.AccessStatus, serve: by(statusRoutes.serveStores), passing: asIs},
	wire.PathStoreForget: {methods: onlyPost, decides: true, access: httpx.AccessAdmin, serve: by(adminRoutes.serveStoreForget)},
	wire.PathAppeal:      {methods: onlyPost, access: httpx.AccessSecret, serve: by(internalRoutes.serveAppeal)},
	wire.PathStoreLocks:  {methods: onlyPost, access: httpx.AccessSecret, serve: by(internalRoutes.serveStoreLocks), passing: asIs},
	wire.PathStoreReport: {methods: onlyPost, access: httpx.AccessSecret, serve: by(internalRoutes.serveStoreReport), passing: asIs},

	wire.PathRecords:        {methods: onlyGet, access: httpx.AccessSecret, serve: by(internalRoutes.serveRecords), passing: asIs},
	wire.PathRecordsRestore: {methods: onlyPost, access: httpx.AccessSecret, serve: by(internalRoutes.serveRecordsRestore)},
	wire.PathSetRestore:     {methods: onlyPost, access: httpx.AccessSecret, serve: by(internalRoutes.serveSetRestore)},

	wire.PathClockConfirm: {methods: onlyPost, decides: true, access: httpx.AccessAdmin, serve: by(adminRoutes.serveClockConfirm)},

	wire.PathBackupStart: {methods: onlyPost, decides: true, access: httpx.AccessAdmin, serve: by(adminRoutes.serveBackupStart)},
	wire.PathBackupRun:   {methods: onlyGet, access: httpx.AccessAdmin, serve: by(adminRoutes.serveBackupRun)},

	wire.PathStalled: {methods: onlyPost, access: httpx.AccessTokens, serve: by(blobRoutes.serveStalled)},
	wire.PathAbandon: {methods: onlyPost, access: httpx.AccessTokens, serve: by(blobRoutes.serveAbandon)},

	wire.PathStripeAssign: {methods: onlyPost, access: httpx.AccessSecret, serve: by(internalRoutes.serveStripeAssign)},

	wire.PathConfigure:     {methods: onlyPost, access: httpx.AccessSecret, serve: by(internalRoutes.serveConfigure), passing: asIs},
	wire.PathConfigureMany: {methods: onlyPost, access: httpx.AccessSecret, serve: by(internalRoutes.serveConfigureMany), passing: asIs},

	wire.PathS3Keys:      {methods: onlyGet, access: httpx.AccessSecret, serve: by(internalRoutes.serveS3Keys), passing: asIs},
	wire.PathS3KeyPut:    {methods: onlyPost, access: httpx.AccessSecret, serve: by(internalRoutes.serveS3KeyPut), passing: withOwnProof},
	wire.PathS3KeyRemove: {methods: onlyPost, access: httpx.AccessSecret, serve: by(internalRoutes.serveS3KeyRemove), passing: withOwnProof},

	wire.PathLeftoverGiveUp: {methods: onlyPost, decides: true, access: httpx.AccessAdmin, serve: by(adminRoutes.serveLeftoverGiveUp)},
}

// byLeader serves a request on the leader, or forwards it. Every master checks the method itself.
func (api *Server) byLeader(ctx *fasthttp.RequestCtx, r *leaderRoute) {
	if !httpx.AllowOnly(ctx, r.methods...) {
		if string(ctx.Path()) == "/submit" && !ctx.IsOptions() {
			httpx.Error(ctx, fasthttp.StatusMethodNotAllowed, "Only submit via POST!") // clients know this text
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
