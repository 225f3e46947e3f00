package filer

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/valyala/fasthttp"
	"golang.org/x/sync/semaphore"

	"weed/client"
	"weed/filer/store"
	"weed/internal/httpx"
	"weed/internal/imaging"
	"weed/internal/lanes"
	"weed/internal/outage"
)

// Names of settings in the store.
const (
	settingNamespace = "namespace"
	settingConf      = "conf"
)

// Filer is one filer server.
type Filer struct {
	cfg     Config
	log     *slog.Logger
	now     func() time.Time
	store   store.Store
	client  *client.Client // reads, assigns, deletes
	uploads *client.Client // does not wait for a volume that refuses: there are others
	buffers *buffers       // of chunks
	windows *buffers       // that bodies are read into
	md5s    *lanes.Pool
	sha256s *lanes.Pool
	copies  *copyBuffers
	images  *imaging.Workers
	claims  *claims
	chores  *chores
	reads   reads
	drops   *dropper
	moves   moves
	purge   chan purge
	expired atomic.Int64 // entries that were removed because their time was over
	metrics *metrics
	scrape  fasthttp.RequestHandler
	deps    Deps

	largeChunks atomic.Uint32 // that were begun; chooses their stripe

	marks atomic.Pointer[marks]
	rules atomic.Pointer[rules]

	life context.Context // of what goes on beside requests
	end  context.CancelFunc

	serving     context.Context // of requests that take long: it ends when the filer begins to
	stopServing context.CancelFunc

	verifying   sync.Mutex
	verifyKeys  int64         // blobs that one look at the tree is compared with
	verifyPause time.Duration // between tries of a volume that can't be listed; it doubles

	ready chan struct{} // closed when addr is known
	once  sync.Once
	addr  net.Addr

	small    *buffers            // of reads of small files, which uploads can't hold up
	listings *semaphore.Weighted // entries that are listed, listedAtOnce
	// storeless is told of the failures of the store.
	storeless *outage.Outage
	// troubles are those that requests meet again and again.
	troubles *outage.Set
}

// New checks the configuration. It touches nothing: Run listens and works.
func New(cfg Config, deps Deps) (*Filer, error) {
	cfg, err := cfg.withDefaults()
	if err != nil {
		return nil, err
	}
	if deps, err = deps.withDefaults(); err != nil {
		return nil, err
	}
	if cfg.Bind == "" && deps.Listener == nil && !cfg.Headless {
		return nil, errors.New("no address to listen on is given")
	}
	guard := *cmp.Or(cfg.Guard, &httpx.Guard{})
	guard.Users, cfg.Guard = deps.Keys, &guard
	guard.Register(deps.Registry)
	f := &Filer{cfg: cfg, deps: deps, log: deps.Logger, now: deps.Now, store: deps.Store, ready: make(chan struct{}),
		buffers: newBuffers(cfg.BufferBytes), copies: newCopyBuffers(), images: imaging.NewWorkers(), purge: make(chan purge, 1024), verifyKeys: verifyKeys, verifyPause: time.Second}
	if f.client, err = client.New(client.Config{Masters: cfg.Masters, MaxGetBytes: smallReadBytes, Local: cfg.Local, Trust: cfg.Guard.Peers()}); err != nil {
		return nil, err
	}
	if f.uploads, err = client.New(client.Config{Masters: cfg.Masters, RetryWait: -1, Local: cfg.Local, Trust: cfg.Guard.Peers()}); err != nil {
		return nil, errors.Join(err, f.client.Close())
	}
	f.life, f.end = context.WithCancel(context.Background())
	f.serving, f.stopServing = context.WithCancel(f.life)
	f.drops = newDropper(f)
	f.chores = newChores(f.life, f.store, f.log, f.drops.poke)
	f.claims = &claims{client: f.client, store: f.store, owner: newID(), life: cfg.ClaimTime, chores: f.chores,
		now: f.now, open: make(map[place]*claim), fills: make(map[place]*fill)}
	f.md5s, f.sha256s = lanes.NewPool(lanes.MD5), lanes.NewPool(lanes.SHA256)
	f.windows = newBuffers(windowsBytes)
	f.small, f.listings = newBuffers(smallReadsBytes), semaphore.NewWeighted(listedAtOnce)
	f.rules.Store(&rules{})
	f.storeless = outage.New(f.log, 0, "the store fails", "the store answers again")
	f.troubles = outage.NewSet(f.log)
	f.metrics = newMetrics(f)
	f.scrape = httpx.Std(promhttp.HandlerFor(deps.Registry, promhttp.HandlerOpts{}))
	return f, nil
}

// Run serves until ctx ends. Then it answers what is in flight and gives its claims back. It closes the listener, not
// the store.
func (f *Filer) Run(ctx context.Context) error {
	ln := f.deps.Listener
	if ln == nil && !f.cfg.Headless {
		var err error
		if ln, err = httpx.Listen(f.cfg.Bind); err != nil {
			f.end()
			return errors.Join(err, f.client.Close(), f.uploads.Close())
		}
	}
	if ln != nil {
		f.once.Do(func() { f.addr = ln.Addr(); close(f.ready) })
		f.log.Info("filer listens", "address", ln.Addr().String())
	}

	var group, choring sync.WaitGroup
	toChores, stopChores := context.WithCancel(f.life)
	defer stopChores()
	choring.Go(func() { f.chores.run(toChores) })
	for _, work := range []func(context.Context){
		f.claims.renew, f.drops.run, f.sweepAll, f.cleanClaims, f.followRules, f.purgeExpired, f.expireAll, f.watch,
	} {
		group.Go(func() { work(f.life) })
	}
	var err error
	if ln != nil {
		err = f.serve(ctx, ln)
	} else {
		<-ctx.Done()
		f.stopServing()
	}
	stopChores()
	choring.Wait()
	f.giveBack()
	f.end()
	group.Wait()
	f.chores.group.Wait()
	return errors.Join(err, f.client.Close(), f.uploads.Close())
}

// giveBack releases all claims, as far as the store takes that within a moment. What is left is released by the next
// life of this filer, or by others when it has expired.
func (f *Filer) giveBack() {
	ctx, cancel := context.WithTimeout(f.life, 3*time.Second)
	defer cancel()
	f.claims.giveUpAll(f.now())
	if err := f.chores.work(ctx); err != nil {
		f.log.Info("claims are released later", "error", err)
	}
}

// Addr returns the address that the filer listens on. It waits until Run listens, or ctx ends.
func (f *Filer) Addr(ctx context.Context) (net.Addr, error) {
	select {
	case <-f.ready:
		return f.addr, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// cleanClaims releases the claims of filers that are gone: of earlier lives at once if the store is this filer's
// alone, of others when they have expired.
func (f *Filer) cleanClaims(ctx context.Context) {
	wait := time.Duration(0)
	stuck := outage.New(f.log, 0, "claims of filers that are gone were not released: trying again", "claims of filers that are gone are released")
	for all := f.cfg.Alone; ; {
		if !pause(ctx, wait) {
			return
		}
		if err := f.claims.clean(ctx, all); err != nil {
			stuck.Note(err)
			wait = min(max(2*wait, time.Second), time.Minute)
			continue
		}
		stuck.Note(nil)
		f.drops.poke()
		f.drops.sweepSoon() // what those were about to sweep
		all, wait = false, f.cfg.ClaimTime/10
	}
}

// pause waits and reports whether ctx goes on.
func pause(ctx context.Context, d time.Duration) bool {
	if d <= 0 {
		return ctx.Err() == nil
	}
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-ctx.Done():
		return false
	}
}
