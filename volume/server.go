package volume

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"

	"github.com/valyala/fasthttp"
	"golang.org/x/sync/semaphore"

	"weed/client"
	"weed/internal/httpx"
	"weed/internal/imaging"
	"weed/internal/outage"
	"weed/internal/unserved"
	"weed/internal/wire"
	"weed/replica"
	"weed/replica/link"
	"weed/storage"
	"weed/volume/report"
)

// Server is one volume server.
type Server struct {
	preparations preparations

	cfg       Config
	store     *replica.Set
	client    *client.Client
	reporting *client.Client // for what masters are told and asked about volumes
	budget    *httpx.Budget
	metrics   *metrics
	beat      *heartbeat
	self      storage.Identity
	places    atomic.Pointer[wire.Places] // of other servers, as the masters say
	scrub     *scrubber
	vacuum    *vacuumer
	healing   [64]sync.Mutex // of damaged blobs, by their place: readers of one wait for each other
	links     *link.Links
	// cookiePace bounds healCookie.
	cookiePace allowance
	pages      map[string]page
	keys       keyLocks

	deflating *semaphore.Weighted // bytes of content whose compressed form is in memory

	images *imaging.Workers

	// troubles are those that requests meet again and again.
	troubles *outage.Set

	open  sync.RWMutex  // for clients in this process: held for writing while the store is not open
	ready chan struct{} // closed when addr is known
	once  sync.Once
	addr  net.Addr
}

// page is a handler under a fixed path.
type page struct {
	access  httpx.Access // in a cluster with a secret
	serve   fasthttp.RequestHandler
	methods []string
}

// New checks the configuration. It touches nothing: Run opens the store and the port.
func New(cfg Config) (*Server, error) {
	cfg, err := cfg.withDefaults()
	if err != nil {
		return nil, err
	}
	s := &Server{cfg: cfg, ready: make(chan struct{}), troubles: outage.NewSet(cfg.Logger)}
	s.budget = httpx.NewBudget(max(cfg.UploadBudgetBytes, cfg.FileSizeLimitBytes+formOverheadBytes), 0)
	s.deflating = semaphore.NewWeighted(deflatingBytes)
	s.images = imaging.NewWorkers()
	s.metrics = newMetrics(s)
	if s.client, err = client.New(client.Config{Masters: cfg.Masters, Trust: cfg.Guard.Peers()}); err != nil {
		return nil, err
	}
	if s.reporting, err = client.New(client.Config{MaxConnsPerHost: report.Connections, Trust: cfg.Guard.Peers()}); err != nil {
		return nil, errors.Join(err, s.client.Close())
	}
	s.beat = newHeartbeat(s)
	s.scrub = newScrubber(s, cfg.ScrubBytesPerSecond, cfg.ScrubEvery, cfg.Logger)
	s.scrub.register(cfg.Registry)
	cfg.Guard.Register(cfg.Registry)
	s.vacuum = newVacuumer(cfg.CompactBytesPerSecond)
	s.places.Store(&wire.Places{})
	s.pages = s.makePages()
	s.open.Lock()
	return s, nil
}

// Run opens the store, listens, serves and sends heartbeats until ctx ends. Then it tells the master that it
// leaves, answers what is in flight, and closes the store. When the masters want the server to take another name, it begins
// anew with that.
func (s *Server) Run(ctx context.Context) error {
	for name := s.cfg.URL; ; s.beat = newHeartbeat(s) {
		err := s.runAs(ctx, name)
		if of := s.beat.copyOf; of != "" {
			// It must not stay: to the other servers it has the name of the original, whose connections it would replace, and
			// when the original is restarted it would take its place with what is old.
			err = errors.Join(copyError(of), err)
		}
		if name = s.beat.otherName; name == "" || err != nil || ctx.Err() != nil {
			return errors.Join(err, s.client.Close(), s.reporting.Close())
		}
	}
}

func copyError(of string) error {
	return fmt.Errorf("the directories are a copy of those of the volume server at %s, which is running. To make this a server of "+
		"its own, delete the file .weed.id in each of them; to move that server here, stop it first and copy them again", of)
}

// runAs is Run for as long as the server keeps its name: that of its directories, unless the masters have given it one.
func (s *Server) runAs(ctx context.Context, name string) error {
	ln, err := httpx.Listen(s.cfg.Bind)
	if err != nil {
		return err
	}
	store, err := replica.OpenStore(s.cfg.FS, s.cfg.Dirs, storage.Config{Sync: s.cfg.Fsync, Logger: s.cfg.Logger, Now: s.cfg.Now,
		MinFreePercent: s.cfg.MinFreePercent, ReserveForCompaction: s.cfg.ReserveForVacuum})
	if err != nil {
		return errors.Join(err, ln.Close())
	}
	if s.self, err = store.Identify(s.cfg.URL); err != nil {
		return errors.Join(err, ln.Close(), store.Close())
	}
	if name != s.cfg.URL {
		s.self = store.Rename(s.self, name)
	}
	if err = s.serveVolumes(store); err != nil {
		return errors.Join(err, ln.Close(), s.links.Close(), s.store.Close())
	}
	s.once.Do(func() { s.addr = ln.Addr(); close(s.ready) })
	s.cfg.Logger.Info("volume server listens", "address", ln.Addr().String(), "volumes", len(s.store.Volumes()))

	server := httpx.New(httpx.Config{
		Name: "volume", Handler: s.handle, IdleTimeout: s.cfg.IdleTimeout, MaxConns: s.cfg.MaxConns,
		MaxBodyBytes: s.cfg.FileSizeLimitBytes + formOverheadBytes,
		Guard:        s.cfg.Guard, Logger: s.cfg.Logger, Access: s.access, Changes: changes, Registry: s.cfg.Registry,
		Unhandled: s.metrics.countUnhandled,
	})
	ctx, s.beat.end = context.WithCancel(ctx)
	defer s.beat.end()
	beside, stop := context.WithCancel(ctx)
	s.preparations.ctx = beside
	var group sync.WaitGroup
	group.Go(func() { s.beat.run(beside) })
	group.Go(func() { s.watchSpace(beside) })
	group.Go(func() { s.scrub.run(beside) })
	group.Go(func() { s.runVacuum(beside) })
	live, halt := context.WithCancel(context.Background()) // longer than ctx: what is in flight is settled first
	group.Go(func() { s.store.Run(live) })
	s.open.Unlock()
	err = server.Serve(ctx, ln)
	s.open.Lock()
	stop()
	s.preparations.group.Wait()
	s.store.Release()
	halt()
	group.Wait()
	err = errors.Join(err, s.links.Close())
	if e := s.store.Close(); e != nil {
		err = errors.Join(err, fmt.Errorf("close the store: %w", e))
	}
	return err
}

// Addr returns the address that the server listens on. It waits until Run listens, or ctx ends.
func (s *Server) Addr(ctx context.Context) (net.Addr, error) {
	select {
	case <-s.ready:
		return s.addr, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// isBlob reports whether a path is that of a blob: it begins with a digit.
func isBlob(path []byte) bool { return len(path) > 1 && path[1] >= '0' && path[1] <= '9' }

// handle routes a request.
func (s *Server) handle(ctx *fasthttp.RequestCtx) {
	path := ctx.Path()
	if isBlob(path) {
		s.handleBlob(ctx, path)
		return
	}
	p, ok := s.pages[string(path)]
	switch {
	case !ok && ctx.IsOptions() && (string(ctx.RequestURI()) == "*" || string(path) == "/"): // the server as a whole
		allowBlob(ctx)
		return
	case !ok:
		httpx.Error(ctx, fasthttp.StatusNotFound, "nothing is here: blobs are at /volume,key as in /3,01637037d6, figures at /status")
		return
	}
	if httpx.Allow(ctx, p.methods...) {
		p.serve(ctx)
	}
}

func (s *Server) handleBlob(ctx *fasthttp.RequestCtx, path []byte) {
	switch string(ctx.Method()) {
	case fasthttp.MethodGet, fasthttp.MethodHead:
		s.get(ctx, path)
		s.metrics.get.count(ctx)
	case fasthttp.MethodPost, fasthttp.MethodPut:
		if s.serves(ctx, unserved.BlobPut) {
			s.put(ctx, path)
		}
		s.metrics.put.count(ctx)
	case fasthttp.MethodDelete:
		if s.serves(ctx, unserved.BlobDelete) {
			s.delete(ctx, path)
		}
		s.metrics.delete.count(ctx)
	default:
		allowBlob(ctx)
	}
}

// serves refuses parameters that have a meaning elsewhere and none here.
func (s *Server) serves(ctx *fasthttp.RequestCtx, what unserved.Request) bool {
	if len(ctx.URI().QueryString()) == 0 {
		return true
	}
	args := ctx.QueryArgs()
	err := unserved.Check(what, func(name string) (string, bool) { return string(args.Peek(name)), args.Has(name) })
	if err != nil {
		s.fail(ctx, err)
	}
	return err == nil
}

// allowBlob tells the methods of blobs, to those who ask and to those who use another one.
func allowBlob(ctx *fasthttp.RequestCtx) {
	httpx.Allow(ctx, fasthttp.MethodGet, fasthttp.MethodPut, fasthttp.MethodPost, fasthttp.MethodDelete)
}
