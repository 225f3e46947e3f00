package httpapi

import (
	"context"
	"log/slog"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/valyala/fasthttp"

	"weed/client"
	"weed/filer/internal/buckets"
	"weed/filer/internal/buffers"
	"weed/filer/internal/chunks"
	"weed/filer/internal/dump"
	"weed/filer/internal/fsck"
	"weed/filer/internal/notify"
	"weed/filer/internal/rules"
	links "weed/filer/internal/sites"
	"weed/filer/internal/tree"
	"weed/filer/store"
	"weed/internal/http/budget"
	"weed/internal/http/httpx"
	"weed/internal/http/imaging"
	"weed/internal/meta/capability"
	"weed/internal/task/outage"
)

// Config is the part of filer.Config and filer.Deps that concerns HTTP.
type Config struct {
	ChunkBytes, BufferBytes                           int64
	DirListLimit, MaxConns                            int
	IdleTimeout, FillTime, DrainTimeout               time.Duration
	RedirectOnRead, DisableDirListing, SeaweedAnswers bool
	Version                                           string
	Gateway                                           string // host:port of the S3 gateway in this process, or ""
	Guard                                             *httpx.Guard
	Keys                                              Keys                    // nil: all access to buckets is refused
	Console                                           fasthttp.RequestHandler // nil: no console
	Registry                                          *prometheus.Registry
}

// Parts are what the handlers work with.
type Parts struct {
	Store   store.Store // used for health checks, and for a few direct reads and removals
	Client  *client.Client
	Chunks  *chunks.Store
	Files   *tree.Tree
	Rules   *rules.Book
	Buckets *buckets.Service
	Checker *fsck.Checker
	Dumper  *dump.Dumper
	Targets *notify.Targets
	Sites   *links.Service

	Windows       *buffers.Pool     // memory that request bodies are read into
	Small         *buffers.Pool     // memory for reads of small files; separate, so that uploads can't block those reads
	Listings      *budget.Responses // of ListedAtOnce entries
	ShortListings *budget.Responses // of ShortListedAtOnce entries
	Images        *imaging.Workers

	Log       *slog.Logger
	Troubles  *outage.Set    // deduplicates the log lines of recurring failures
	Storeless *outage.Outage // tracks the times when the store is unavailable
	Now       func() time.Time
	Life      context.Context // the context of requests; it ends after the last request
	Serving   context.Context // the context of long requests; it ends when the process starts to shut down
}

// Server routes requests, and has what all groups of handlers share.
type Server struct {
	Parts
	cfg     Config
	can     capability.Store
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
	a := &Server{Parts: p, cfg: cfg, can: capability.Of(p.Store), rights: rights{guard: cfg.Guard, keys: cfg.Keys, buckets: p.Buckets},
		scrape: httpx.Std(promhttp.HandlerFor(cfg.Registry, promhttp.HandlerOpts{}))}
	a.metrics = &metrics{api: a}
	cfg.Registry.MustRegister(a.metrics)
	return a
}
