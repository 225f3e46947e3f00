package s3

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/valyala/fasthttp"

	"weed/filer/objects"
	"weed/internal/bucket/acl"
	"weed/internal/bucket/lifecycle"
	"weed/internal/http/budget"
	"weed/internal/http/httpx"
	"weed/internal/security/auth"
	"weed/s3/access"
	"weed/s3/cors"
	"weed/s3/internal/call"
	"weed/s3/internal/iam"
	"weed/s3/internal/mcadmin"
	"weed/s3/internal/settings"
	"weed/s3/internal/website"
	"weed/s3/keyring"
	"weed/s3/request"
	"weed/s3/signature"
)

// maxHeadBytes bounds a request's head. S3 takes 8 KiB of fields; a presigned link of a long key has as much again.
const maxHeadBytes = 16 << 10

// Server is one gateway.
type Server struct {
	cfg      Config
	log      *slog.Logger
	now      func() time.Time
	buckets  *objects.Buckets
	settings *settings.Cache
	keys     Keys
	verifier *signature.Verifier
	accounts *iam.Service
	admin    *mcadmin.Service
	ring     *keyring.Ring     // may be nil
	pages    *budget.Responses // see pagesAtOnce
	metrics  *metrics
	scrape   fasthttp.RequestHandler
	console  fasthttp.RequestHandler // may be nil
	filer    Filer                   // may be nil
	links    Sites                   // may be nil
	listener net.Listener
	mayStop  func(context.Context) error

	lacksBuckets   atomic.Bool // some of Config.Buckets may not exist yet
	bucketsCreated func()

	websites        *website.Handler
	websiteListener net.Listener // nil without websites, and until Run listens

	operations  call.Operations // all others are refused by name
	ownership   string          // of new buckets that ask for none
	defaultCORS []cors.Rule     // of buckets that have none
	documents   *httpx.Budget
	parsers     chan struct{} // one for each document that is being parsed

	life context.Context // of requests, and what they read
	end  context.CancelFunc

	ready chan struct{} // closed when addr is known
	once  sync.Once
	addr  net.Addr
}

// New checks the configuration. It touches nothing: Run listens and works.
func New(cfg Config, deps Deps) (*Server, error) {
	deps, err := deps.withDefaults()
	if err != nil {
		return nil, err
	}
	if cfg.Bind == "" && deps.Listener == nil {
		return nil, errors.New("no address to listen on is given")
	}
	for _, name := range cfg.Buckets {
		if err := request.CheckBucketName(name); err != nil {
			return nil, err
		}
	}
	guard := *cmp.Or(cfg.Guard, &httpx.Guard{})
	if users, ok := deps.Keys.(auth.Users); ok && guard.Users == nil { // an open cluster has none, and metrics of buckets need a key
		guard.Users = users
	}
	cfg.Guard = &guard
	s := &Server{cfg: cfg, log: deps.Logger, now: deps.Now, buckets: deps.Buckets, console: deps.Console, filer: deps.Filer, links: deps.Sites, keys: deps.Keys, ring: deps.Ring, listener: deps.Listener,
		verifier: signature.New(deps.Keys), mayStop: deps.MayStop, bucketsCreated: deps.BucketsCreated, ready: make(chan struct{}),
		defaultCORS: cors.Default(cfg.Origins), documents: httpx.NewBudget(documentBudgetBytes, 0), parsers: make(chan struct{}, parsersAtOnce)}
	s.cfg.LifecycleDay = cmp.Or(cfg.LifecycleDay, lifecycle.Day)
	s.settings = settings.NewCache(deps.Buckets, deps.Now, s.cfg.LifecycleDay)
	s.admin = mcadmin.New(deps.Ring, deps.Buckets, deps.Logger)
	if s.accounts = iam.New(deps.Ring, deps.Logger); deps.Ring != nil {
		s.verifier.Sessions, s.verifier.Late = deps.Ring, deps.Ring
	}
	if cfg.ACLs {
		s.ownership = acl.ObjectWriter
	}
	s.websiteListener = deps.WebsiteListener
	s.websites = &website.Handler{Buckets: s.buckets, Settings: s.settings, Domains: cfg.Website.Domains, Anonymous: func() *access.Identity { return s.keys.Of("") }}
	s.operations = s.newOperations(deps)
	s.life, s.end = context.WithCancel(context.Background())
	cfg.Guard.Register(deps.Registry)
	s.metrics = newMetrics(deps.Registry)
	s.scrape = scrapeHandler(cfg.Guard, deps.Registry)
	return s, nil
}

// Run serves until ctx ends. Then it answers what is in flight. The filer below must run longer.
func (s *Server) Run(ctx context.Context) error {
	defer s.end()
	ln := s.listener
	if ln == nil {
		var err error
		if ln, err = httpx.Listen(s.cfg.Bind); err != nil {
			return err
		}
	}
	if s.websiteListener == nil && s.cfg.Website.Bind != "" {
		var err error
		if s.websiteListener, err = httpx.Listen(s.cfg.Website.Bind); err != nil {
			return errors.Join(err, ln.Close())
		}
	}
	s.once.Do(func() { s.addr = ln.Addr(); close(s.ready) })
	s.log.Info("S3 gateway listens", "address", ln.Addr().String(), "tls", s.cfg.TLS != nil)

	beside, stop := context.WithCancel(ctx)
	var group sync.WaitGroup
	s.beginBuckets(beside, &group)
	maxConns := s.cfg.MaxConns
	if s.websiteListener != nil { // the visitors of a site must not take the connections of S3 clients
		maxConns = max(cmp.Or(maxConns, httpx.DefaultMaxConns())/2, 1)
	}
	port := httpx.New(s.withFiler(httpx.Config{
		Name: "s3", Handler: s.handle, Expect: s.expect, IdleTimeout: s.cfg.IdleTimeout, DrainTimeout: s.cfg.DrainTimeout, MaxConns: maxConns,
		MaxHeadBytes: maxHeadBytes, TLS: s.cfg.TLS, Guard: s.cfg.Guard, Access: httpx.ForAll, Signed: true, Traced: true, Refuse: refuse, Logger: s.log,
		Registry: s.metrics.registry, Unhandled: s.countUnhandled, Changes: isAudited,
	}))
	var websiteErr error
	if s.websiteListener != nil {
		group.Go(func() {
			defer stop() // a gateway with one dead port must not look healthy
			websiteErr = s.serveWebsites(beside, port, maxConns)
		})
	}
	err := port.Serve(beside, ln)
	stop()
	group.Wait()
	return errors.Join(err, websiteErr)
}

func (s *Server) countUnhandled(ctx *fasthttp.RequestCtx) {
	s.metrics.count(string(ctx.Method()), ctx.Response.StatusCode())
}

// Addr returns the address that the gateway listens on. It waits until Run listens, or ctx ends.
func (s *Server) Addr(ctx context.Context) (net.Addr, error) {
	select {
	case <-s.ready:
		return s.addr, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// createBucket is Buckets.Create with Config.DropsSlash. Applications must be able to create buckets during an upgrade, so a bucket goes
// without that setting while a server does not know it.
func (s *Server) createBucket(ctx context.Context, name string, b objects.Bucket) (*objects.Bucket, error) {
	b.DropsSlash = s.cfg.DropsSlash
	there, refusal := s.buckets.Create(ctx, name, b)
	if !b.DropsSlash || !objects.IsUnknownSetting(refusal) {
		return there, refusal
	}
	b.DropsSlash = false
	there, err := s.buckets.Create(ctx, name, b)
	if err == nil {
		s.log.Warn("a new bucket keeps the leading slash of a key: run weed bucket slash -drop for it later", "bucket", name, "reason", refusal)
	}
	return there, err
}
