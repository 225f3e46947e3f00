package filer

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"sync"

	"github.com/valyala/fasthttp"

	"weed/client"
	"weed/filer/internal/buckets"
	"weed/filer/internal/buffers"
	"weed/filer/internal/chunks"
	"weed/filer/internal/dump"
	"weed/filer/internal/expiry"
	"weed/filer/internal/fsck"
	"weed/filer/internal/httpapi"
	"weed/filer/internal/identity"
	"weed/filer/internal/notify"
	"weed/filer/internal/rules"
	"weed/filer/internal/sites"
	"weed/filer/internal/tree"
	"weed/filer/objects"
	"weed/internal/bucket/sse"
	"weed/internal/http/budget"
	"weed/internal/http/httpx"
	"weed/internal/http/imaging"
	"weed/internal/task/outage"
	"weed/internal/task/pause"
)

// Backend is what a filer and an S3 gateway both work with: chunks, tree, rules and buckets, and their background work. It has no port.
type Backend struct {
	parts            httpapi.Parts
	cfg              Config
	deps             Deps
	api              *httpapi.Server
	uploads          *client.Client
	buffers          *buffers.Pool
	expired          *expiry.Metrics
	notifier         *notify.Worker
	webhooks         *http.Transport
	links            *sites.Metrics
	end, stopServing context.CancelFunc
}

// NewBackend checks the configuration, of which it ignores Bind. It touches nothing before Run.
func NewBackend(cfg Config, deps Deps) (_ *Backend, err error) {
	if cfg, err = cfg.withDefaults(); err != nil {
		return nil, err
	}
	if deps, err = deps.withDefaults(); err != nil {
		return nil, err
	}
	guard := *cmp.Or(cfg.Guard, &httpx.Guard{})
	guard.Users, cfg.Guard = deps.Keys, &guard
	guard.Register(deps.Registry)
	b := &Backend{cfg: cfg, deps: deps}
	forReads := client.Config{Masters: cfg.Masters, DataCenter: cfg.DataCenter, Local: cfg.Local, Trust: guard.Peers(),
		Store: identity.Sender(guard.Pin, deps.Store), DialTimeout: pause.Limit} // a request with another way leaves a silent server by itself
	forUploads := forReads
	forReads.MaxGetBytes, forUploads.RetryWait = httpapi.SmallReadBytes, -1
	forReads.DetachDownloads = true // a client may pause its download for hours. MaxConns and the limit on reading ahead bound the downloads
	if b.parts.Client, err = client.New(forReads); err != nil {
		return nil, err
	}
	if b.uploads, err = client.New(forUploads); err != nil {
		return nil, errors.Join(err, b.parts.Client.Close())
	}
	b.parts.Life, b.end = context.WithCancel(context.Background())
	b.parts.Serving, b.stopServing = context.WithCancel(b.parts.Life)
	b.connect()
	return b, nil
}

// connect creates the parts, from the bottom up.
func (b *Backend) connect() {
	p, cfg, s, log, now := &b.parts, &b.cfg, b.deps.Store, b.deps.Logger, b.deps.Now
	p.Store, p.Log, p.Now = s, log, b.deps.stamp
	clock := b.deps.Clock
	p.Troubles, p.Storeless = outage.NewSet(log), outage.New(log, 0, "the store fails", "the store responds again")
	b.buffers, p.Windows = buffers.New(cfg.BufferBytes), buffers.Named(budget.Windows, buffers.WindowsBytes)
	p.Small = buffers.New(smallReadsBytes)
	p.Listings, p.ShortListings = budget.NewResponses(httpapi.ListedAtOnce), budget.NewResponses(httpapi.ShortListedAtOnce)
	p.Images = imaging.NewWorkers()

	p.Chunks = chunks.New(chunks.Config{Store: s, Client: p.Client, Uploads: b.uploads, Buffers: b.buffers, UploadBytes: cfg.UploadBytes, Windows: p.Windows, Log: log,
		Troubles: p.Troubles, Now: now, Clock: clock, FillTime: cfg.FillTime, ClaimTime: cfg.ClaimTime, MissingGrace: cfg.MissingGrace, Alone: cfg.Alone, Near: cfg.Near})
	p.Files = tree.New(s, p.Chunks, log, now, clock)
	p.Rules = rules.NewBook(s, rules.Defaults{Collection: cfg.Collection, Replication: cfg.Replication, MastersReplication: cfg.MastersReplication}, log, b.deps.cutoff)
	p.Buckets = &buckets.Service{Store: s, Masters: p.Client, Chunks: p.Chunks, Files: p.Files, Rules: p.Rules, Log: log, Now: now, ChunkBytes: cfg.ChunkBytes,
		Clock: clock, Impatient: b.uploads, Keys: sse.NewRing(s, b.deps.Secret)}
	b.expired = expiry.NewMetrics(b.deps.Registry, b.deps.trusted)
	b.webhooks = notify.NewTransport()
	p.Targets = &notify.Targets{Store: s, Buckets: p.Buckets.Objects, Transport: b.webhooks, Now: now, Secret: b.deps.Secret}
	b.notifier = &notify.Worker{Targets: p.Targets, Name: chunks.NewID(), Log: log, Metrics: notify.NewMetrics(b.deps.Registry, now)}
	p.Sites = &sites.Service{Store: s, Buckets: p.Buckets.Objects, Secret: b.deps.Secret, CheckName: buckets.CheckName, Overview: p.Client.Overview, Log: log,
		Now: now, Clock: clock}
	p.Buckets.ConfirmHome = p.Sites.ConfirmHome
	if users := b.deps.Users; users != nil {
		p.Sites.Users = users
		users.Confine(p.Sites.IsMirror)
	}
	b.links = sites.NewMetrics(b.deps.Registry)
	p.Checker = &fsck.Checker{Store: s, Client: p.Client, Chunks: p.Chunks, Files: p.Files, Buckets: p.Buckets, Log: log, Now: now, Clock: clock}
	p.Dumper = &dump.Dumper{Chunks: p.Chunks, Files: p.Files, Buckets: p.Buckets}
	b.api = httpapi.New(httpapi.Config{ChunkBytes: cfg.ChunkBytes, BufferBytes: cfg.BufferBytes, DirListLimit: cfg.DirListLimit, MaxConns: cfg.MaxConns,
		IdleTimeout: cfg.IdleTimeout, FillTime: cfg.FillTime, DrainTimeout: cfg.DrainTimeout, RedirectOnRead: cfg.RedirectOnRead,
		DisableDirListing: cfg.DisableDirListing, SeaweedAnswers: cfg.SeaweedAnswers, Version: cfg.Version, Gateway: cfg.Gateway, Guard: cfg.Guard,
		Keys: b.deps.Keys, Console: b.deps.Console, Registry: b.deps.Registry}, b.parts)
}

// Run does the background work until ctx ends, and then releases the claims. It does not close the store.
func (b *Backend) Run(ctx context.Context) error {
	var group sync.WaitGroup
	group.Go(func() { b.parts.Rules.Follow(b.parts.Life) })
	group.Go(func() { b.watch(b.parts.Life) })
	defer context.AfterFunc(ctx, b.stopServing)()
	if b.cfg.Guard.Store().AwaitConfirmation(ctx) == nil { // a trial must not expire, send or delete anything by the real store's metadata
		b.startWorkers(&group)
		b.parts.Chunks.Run(ctx)
	}
	b.end()
	group.Wait()
	return b.close()
}

// startWorkers starts the background work that changes the metadata.
func (b *Backend) startWorkers(group *sync.WaitGroup) {
	group.Go(func() { b.parts.Files.Run(b.parts.Life, b.cfg.ExpireEvery) })
	group.Go(func() { b.notifier.Run(b.parts.Life) })
	group.Go(func() { b.parts.Sites.Run(b.parts.Life, chunks.NewID(), b.links) })
	group.Go(func() { b.parts.Checker.VerifyWhenDue(b.parts.Life, watchEvery) })
	if b.cfg.UploadTime != 0 {
		group.Go(func() { b.parts.Buckets.AbortIdleUploads(b.parts.Life, b.cfg.UploadTime, b.cfg.ExpireEvery) })
	}
	if all, err := b.Buckets(); err == nil { // otherwise this store keeps no buckets
		rules := &expiry.Worker{Store: b.deps.Store, Buckets: all, Name: chunks.NewID(), Day: b.cfg.LifecycleDay, Audit: b.cfg.Guard.Audit,
			Log: b.deps.Logger, Now: b.deps.cutoff, Metrics: b.expired}
		group.Go(func() {
			if b.deps.awaitClock(b.parts.Life) {
				rules.Run(b.parts.Life)
			}
		})
		group.Go(func() { b.parts.Buckets.Keys.Run(b.parts.Life, b.deps.Logger) })
	}
}

func (b *Backend) close() error {
	b.end()
	b.webhooks.CloseIdleConnections()
	return errors.Join(b.parts.Client.Close(), b.uploads.Close())
}

// Buckets returns the S3 buckets of the store. They work while the backend runs. Errors: store.ErrNoBuckets.
func (b *Backend) Buckets() (*objects.Buckets, error) { return b.parts.Buckets.Objects() }

// Sites returns what the S3 port needs for other sites. It works while the backend runs.
func (b *Backend) Sites() SitePort {
	return SitePort{b.parts.Sites, b.links, b.parts.Life, b.cfg.Guard, b.deps.Logger}
}

// GatewayPort returns the handlers for administrators. They work while the backend runs.
func (b *Backend) GatewayPort() GatewayPort { return GatewayPort{b.api} }

// GatewayPort serves the filer's HTTP API on the port of an S3 gateway that has no filer beside it, for the console and the shell.
// Strangers can reach that port, so it serves only administrators, also in an open cluster.
type GatewayPort struct{ api *httpapi.Server }

// Handle answers one request.
func (p GatewayPort) Handle(ctx *fasthttp.RequestCtx) {
	if p.api.AdmitAdmin(ctx) {
		p.api.Handle(ctx)
	}
}

// Expect answers a request that is refused before its body is sent, and returns true for others.
func (p GatewayPort) Expect(ctx *fasthttp.RequestCtx) (wanted bool) {
	return p.api.AdmitAdmin(ctx) && p.api.Expect(ctx)
}
