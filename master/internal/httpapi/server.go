package httpapi

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/valyala/fasthttp"

	"weed/internal/http/httpx"
	"weed/internal/wire"
	"weed/master/internal/leadership"
	"weed/master/internal/node"
	"weed/master/internal/submit"
)

// Fixed limits.
const (
	maxCount        = 1_000_000 // fids in one assign
	submitBudget    = 256 << 20 // bytes of the bodies of /submit in flight, except bodies that are cut into chunks
	chunkBudget     = 128 << 20 // bytes of such chunks
	heartbeatLimit  = 64 << 20  // bytes of one heartbeat: more than 100,000 volumes
	heartbeatBudget = 128 << 20 // bytes of heartbeats in flight
	formLimit       = 1 << 20   // bytes of a form
)

// Config has the settings of master.Config that concern HTTP, with their defaults filled in.
type Config struct {
	SeaweedAnswers bool
	Guard          *httpx.Guard
	TokenLife      time.Duration
	Version        string
	Console        fasthttp.RequestHandler
	MachineMetrics fasthttp.RequestHandler
	Backups        wire.BackupRunner
	Cut            Cut // of large files
	OwnDirs        []string
	VolumeServer   string
	MetadataSynced func(context.Context) error
}

// A Server answers the requests to one master.
type Server struct {
	cfg        Config
	node       *node.Node
	leadership *leadership.Watcher
	leftovers  *submit.Leftovers
	scrape     fasthttp.RequestHandler
	synced     syncCheck
	keys       keyHistory
	replacing  sync.Mutex // held while a disk is replaced

	Submits, Chunks, beats *httpx.Budget
	decoding               chan struct{} // one slot for each long heartbeat that is being decoded
	turn                   atomic.Uint32 // rotates redirects over the replicas
}

// New returns a server that shows these metrics.
func New(cfg Config, n *node.Node, ls *leadership.Watcher, leftovers *submit.Leftovers, metrics prometheus.Gatherer) *Server {
	return &Server{synced: syncCheck{began: time.Now(), running: make(chan struct{}, 1)},

		cfg: cfg, node: n, leadership: ls, leftovers: leftovers, scrape: httpx.Std(promhttp.HandlerFor(metrics, promhttp.HandlerOpts{})),
		Submits: httpx.NewBudget(submitBudget, 0), Chunks: httpx.NewBudget(chunkBudget, 0), beats: httpx.NewBudget(heartbeatBudget, 0),
		decoding: make(chan struct{}, 2),
	}
}

// Routes returns cfg with the handlers of the master and of its console.
func (api *Server) Routes(cfg httpx.Config) httpx.Config {
	cfg.Handler, cfg.Access, cfg.Changes, cfg.Identity.Store = api.Route, accessOf, changes, api.node.Machine.Lines
	return withConsole(cfg, api.cfg.Console)
}

// A session is a request that the leader answers.
type session struct {
	api *Server
	*leadership.Leader
}

// The leader's routes, grouped by caller.
type (
	blobRoutes     session // clients that store and delete
	statusRoutes   session // operators who look
	adminRoutes    session // operators who change something
	internalRoutes session // other servers
)

// by adapts a method of one of these groups for leaderRoutes.
func by[R blobRoutes | statusRoutes | adminRoutes | internalRoutes](serve func(R, *fasthttp.RequestCtx)) func(session, *fasthttp.RequestCtx) {
	return func(s session, ctx *fasthttp.RequestCtx) { serve(R(s), ctx) }
}
