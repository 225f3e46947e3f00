package httpapi

import (
	"context"
	"log/slog"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/valyala/fasthttp"
	"golang.org/x/sync/semaphore"

	"weed/client"
	"weed/filer/internal/buckets"
	"weed/filer/internal/buffers"
	"weed/filer/internal/chunks"
	"weed/filer/internal/dump"
	"weed/filer/internal/fsck"
	"weed/filer/internal/rules"
	"weed/filer/internal/tree"
	"weed/filer/store"
	"weed/internal/httpx"
	"weed/internal/imaging"
	"weed/internal/outage"
)

// Config is the part of filer.Config and filer.Deps that concerns HTTP.
type Config struct {
	ChunkBytes, BufferBytes                           int64
	DirListLimit, MaxConns                            int
	IdleTimeout, FillTime, DrainTimeout               time.Duration
	RedirectOnRead, DisableDirListing, SeaweedAnswers bool
	Version                                           string
	Guard                                             *httpx.Guard
	Keys                                              Keys                    // nil: nobody gets at buckets
	Console                                           fasthttp.RequestHandler // nil: there is none
	Registry                                          *prometheus.Registry
}

// Parts are what the handlers work with.
type Parts struct {
	Store   store.Store // only its health is asked for
	Client  *client.Client
	Chunks  *chunks.Store
	Files   *tree.Tree
	Rules   *rules.Book
	Buckets *buckets.Service
	Checker *fsck.Checker
	Dumper  *dump.Dumper

	Windows  *buffers.Pool       // that bodies are read into
	Small    *buffers.Pool       // of reads of small files, which uploads can't hold up
	Listings *semaphore.Weighted // ListedAtOnce entries
	Images   *imaging.Workers

	Log       *slog.Logger
	Troubles  *outage.Set    // failures that requests meet again and again
	Storeless *outage.Outage // is told of the store's failures
	Now       func() time.Time
	Life      context.Context // of requests; it ends after the last one
	Serving   context.Context // of requests that take long; it ends when the process begins to stop
}

// Server routes requests, and has what all groups of handlers share.
type Server struct {
	Parts
	cfg     Config
	rights  rights
	metrics *metrics
	scrape  fasthttp.RequestHandler
}

// The groups of handlers.
type (
	readRoutes  struct{ *Server }
	writeRoutes struct{ *Server }
	tusRoutes   struct{ *Server }
	adminRoutes struct{ *Server }
)

// New returns the handlers, and registers their metrics.
func New(cfg Config, p Parts) *Server {
	a := &Server{Parts: p, cfg: cfg, rights: rights{guard: cfg.Guard, keys: cfg.Keys, buckets: p.Buckets},
		scrape: httpx.Std(promhttp.HandlerFor(cfg.Registry, promhttp.HandlerOpts{}))}
	a.metrics = &metrics{api: a}
	cfg.Registry.MustRegister(a.metrics)
	return a
}
