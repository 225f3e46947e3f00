package volume

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"

	"github.com/valyala/fasthttp"
	"golang.org/x/sync/semaphore"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/cluster/clusterid"
	"weed/internal/cluster/trustedtime"
	"weed/internal/disk/iosched"
	"weed/internal/disk/roster"
	"weed/internal/disk/vfs"
	"weed/internal/erasure"
	"weed/internal/http/httpx"
	"weed/internal/http/imaging"
	"weed/internal/task/pause"
	"weed/internal/wire"
	"weed/storage"
	"weed/volume/internal/adminapi"
	"weed/volume/internal/blobapi"
	"weed/volume/internal/columns"
	"weed/volume/internal/core"
	"weed/volume/internal/disks"
	"weed/volume/internal/expiry"
	"weed/volume/internal/foreign"
	"weed/volume/internal/heal"
	"weed/volume/internal/heartbeat"
	"weed/volume/internal/scrub"
	"weed/volume/internal/shards"
	"weed/volume/internal/steps"
	"weed/volume/internal/vacuum"
	"weed/volume/report"
)

// Server is one volume server.
type Server struct {
	cfg       Config
	node      *core.Node
	pin       *clusterid.Pin
	reporting *client.Client // for what masters are told and asked about volumes
	proxying  *client.Client // see blobapi.Config.Proxy
	metrics   *metrics

	// Limits on the memory of all requests together.
	budget *httpx.Budget
	images *imaging.Workers

	disks        atomic.Pointer[disks.Manager] // of the store that is open
	beat         *heartbeat.Reporter
	scrub        *scrub.Scrubber
	vacuum       *vacuum.Compactor
	expiry       *expiry.Counter
	preparations *foreign.Preparations
	network      *shards.Network
	shards       *shards.Worker
	columns      *columns.Worker
	steps        *steps.Runner
	catchUp      *catchUp
	blobs        *blobapi.Handler
	pages        map[string]adminapi.Page

	open  sync.RWMutex  // for clients in this process: held for writing while the store is not open
	ready chan struct{} // closed when addr is known
	once  sync.Once
	addr  net.Addr
}

// New checks the configuration. It touches nothing: Run opens the store and the port.
func New(cfg Config) (*Server, error) {
	cfg, err := cfg.withDefaults()
	if err != nil {
		return nil, err
	}
	s := &Server{cfg: cfg, pin: cmp.Or(cfg.Guard.Store(), new(clusterid.Pin)), ready: make(chan struct{})}
	s.budget = httpx.NewBudget(max(cfg.UploadBudgetBytes, cfg.FileSizeLimitBytes+blobapi.FormOverheadBytes), 0)
	s.images = imaging.NewWorkers()
	s.metrics = newMetrics(s)
	// A reader may pause for hours. Each reader holds one download at most, in place of a file, so MaxConns bounds the downloads.
	forPeers := client.Config{Masters: cfg.Masters, Trust: cfg.Guard.Peers(), Store: s.pin.Send, DetachDownloads: true, DialTimeout: pause.Limit}
	forProxy := forPeers
	forProxy.DataCenter = cfg.DataCenter
	peers, err := client.New(forPeers)
	if err != nil {
		return nil, err
	}
	if s.reporting, err = client.New(client.Config{MaxConnsPerHost: report.Connections, Trust: cfg.Guard.Peers(), Store: s.pin.Send}); err != nil {
		return nil, errors.Join(err, peers.Close())
	}
	if s.proxying, err = client.New(forProxy); err != nil {
		return nil, errors.Join(err, peers.Close(), s.reporting.Close())
	}
	s.node = core.New(cfg.Logger, cfg.Guard, peers)
	s.assemble()
	s.scrub.Register(cfg.Registry)
	cfg.Guard.Register(cfg.Registry)
	s.open.Lock()
	return s, nil
}

// assemble creates the parts of the server, from the bottom up.
func (s *Server) assemble() {
	cfg := s.cfg
	healer, scrubber := heal.New(s.node, scrub.Config{BytesPerSecond: cfg.ScrubBytesPerSecond, Every: cfg.ScrubEvery, Deadline: cfg.ScrubDeadline,
		TendEvery: cfg.Pulse})
	s.scrub = scrubber
	s.beat = heartbeat.New(heartbeat.Config{
		URL: cfg.URL, PublicURL: cfg.PublicURL, DataCenter: cfg.DataCenter, Rack: cfg.Rack, Masters: cfg.Masters, Pulse: cfg.Pulse,
		Machine: cfg.Machine, Machines: cfg.Machines, Now: cfg.Now, Pin: s.pin,
	}, s.node, s.reporting, s.scrub.Describe)
	s.node.Changed, s.node.Cluster = s.beat.Kick, s.beat.Cluster
	s.node.Disks = func() []wire.Disk { return s.disks.Load().List() }
	s.node.OldLogs = func(id blob.VolumeID) []vfs.File { return s.disks.Load().OldLogs(id) }
	s.node.AnyDiskOut = func() bool { return s.disks.Load().AnyOut() }
	s.node.Runs = func(ctx context.Context, dir string, class iosched.Class) vfs.Runs {
		return s.disks.Load().Runs(ctx, dir, class)
	}
	s.node.Turn = func(ctx context.Context, dir string, class iosched.Class, bytes int) error {
		return s.disks.Load().Turn(ctx, dir, class, bytes)
	}
	limit := &pause.Pacer{BytesPerSecond: cfg.CompactBytesPerSecond}
	s.vacuum = vacuum.New(vacuum.Config{Limit: limit, Pulse: cfg.Pulse, Now: s.cutoff}, s.node, healer)
	s.preparations = foreign.New(s.node)
	s.network = shards.NewNetwork(s.node)
	s.steps = steps.NewRunner(s.node.AnyDiskOut, limit, len(cfg.Dirs))
	s.columns = columns.NewWorker(s.node, s.steps, s.scrub, cfg.Pulse)
	healer.Fragment, s.scrub.Column, s.node.Gaps = s.columns.Repair, s.columns.Scrub, s.columns.Gaps
	s.shards = shards.NewWorker(s.node, s.network, s.steps)
	s.shards.Damaged, s.scrub.Shards = s.scrub.Order, s.shards.Scrub
	s.shards.IsLost, s.scrub.Changed = healer.IsLost, s.beat.Kick
	s.expiry = expiry.New(expiry.Config{Pulse: cfg.Pulse, Now: s.cutoff}, s.node)
	proxy := s.proxying
	if !cfg.ReadProxy {
		proxy = nil
	}
	s.blobs = blobapi.New(blobapi.Config{
		URL: cfg.URL, FileSizeLimitBytes: cfg.FileSizeLimitBytes, ReadRedirect: cfg.ReadRedirect, Proxy: proxy, FixOrientation: cfg.FixOrientation,
		Budget: s.budget, Images: s.images, ConfirmColumn: s.columns.Confirm,
		CodedBuffers: semaphore.NewWeighted(cfg.UploadBudgetBytes / 4 / blobapi.CodedBufferBytes),
	}, s.node, s.beat, healer, &s.metrics.Counters)
	s.pages = adminapi.Pages(adminapi.Config{
		Version: cfg.Version, SeaweedAnswers: cfg.SeaweedAnswers, Registry: cfg.Registry, Budget: s.budget,
		Node: s.node, Heartbeat: s.beat, Scrubber: s.scrub, Vacuum: s.vacuum, Expiry: s.expiry, Preparations: s.preparations, Shards: s.shards,
		Columns:          s.columns,
		RepairFromOrphan: healer.RepairFromOrphan,
		CommandDisk:      func(c wire.DiskCommand) (wire.DiskAnswer, error) { return s.disks.Load().Command(c) },
	})
}

// Run opens the store, listens, serves and sends heartbeats until ctx ends. Then it tells the master that it
// leaves, answers what is in flight, and closes the store. When the masters want the server to take another name, it begins
// anew with that.
func (s *Server) Run(ctx context.Context) error {
	for name := s.cfg.URL; ; s.beat.Reset() {
		err := s.runAs(ctx, name)
		otherName, copyOf := s.beat.Outcome()
		if copyOf != "" {
			// It must not stay: to the other servers it has the name of the original, whose connections it would replace, and
			// when the original is restarted it would take its place with what is old.
			err = errors.Join(&clusterid.CopyError{Of: copyOf}, err)
		}
		if name = otherName; name == "" || err != nil || ctx.Err() != nil {
			return errors.Join(err, s.node.Client.Close(), s.reporting.Close(), s.proxying.Close())
		}
	}
}

// runAs is Run for as long as the server keeps its name: that of its directories, unless the masters have given it one.
func (s *Server) runAs(ctx context.Context, name string) error {
	ln, err := s.cfg.Listen()
	if err != nil {
		return err
	}
	if err := s.openDisks(name); err != nil {
		return errors.Join(err, ln.Close())
	}
	defer s.disks.Load().Close()
	s.beat.Prepare()
	s.once.Do(func() { s.addr = ln.Addr(); close(s.ready) })
	level := slog.LevelInfo
	if s.cfg.Disk { // the master logs the server of each disk when it joins
		level = slog.LevelDebug
	}
	s.cfg.Logger.Log(ctx, level, "volume server listens", "address", ln.Addr().String(), "volumes", len(s.node.Store.Volumes()))

	server := httpx.New(httpx.Config{
		Name: "volume", Handler: s.handle, IdleTimeout: s.cfg.IdleTimeout, MaxConns: s.cfg.MaxConns,
		MaxBodyBytes: s.cfg.FileSizeLimitBytes + blobapi.FormOverheadBytes,
		Guard:        s.cfg.Guard, Logger: s.cfg.Logger, Access: s.access, Changes: blobapi.Changes, Registry: s.cfg.Registry,
		Unhandled: s.metrics.CountUnhandled,
		Identity:  httpx.Identity{Store: s.beat.Lines, Name: s.node.Self.Name, Pin: s.pin, HasData: blobapi.IsBlob},
	})
	ctx, end := context.WithCancel(ctx)
	defer end()
	beside, stop := context.WithCancel(ctx)
	s.preparations.Start(beside)
	s.steps.Start(beside)
	s.steps.Go(s.shards.WatchNames)
	s.steps.Go(s.columns.Run)
	var group sync.WaitGroup
	group.Go(func() { s.beat.Run(beside, end) })
	group.Go(func() { s.beat.WatchSpace(beside) })
	group.Go(func() { s.keepClock(beside) })
	group.Go(func() { s.scrub.Run(beside) })
	group.Go(func() { s.vacuum.Run(beside) })
	group.Go(func() { s.expiry.Run(beside) })
	group.Go(func() { s.network.Run(beside) })
	group.Go(func() { s.catchUp.Run(beside) })
	manager := s.disks.Load()
	group.Go(func() { manager.Run(beside) })
	live, halt := context.WithCancel(context.Background()) // longer than ctx: what is in flight is settled first
	group.Go(func() { s.node.Store.Run(live) })
	s.open.Unlock()
	err = server.Serve(ctx, ln)
	// Whatever waits for a disk that hangs is left behind. The other servers must still hear that this one stops.
	settled := manager.UnlessHung(func() {
		s.open.Lock()
		stop()
		s.preparations.Wait()
		s.steps.Wait()
	})
	stop()
	s.node.Store.Release()
	halt()
	settled = manager.UnlessHung(group.Wait) && settled
	return errors.Join(err, s.closeStore(settled))
}

// errLeftOpen ends a server that could not close all its files. The next start recovers them, as after a kill.
var errLeftOpen = errors.New("a disk does not respond, so its files were not closed")

// closeStore closes the links, the volumes and the shards. settled says that all other parts have ended.
func (s *Server) closeStore(settled bool) error {
	var err error
	if !s.disks.Load().UnlessHung(func() {
		err = s.node.Links.Close()
		if e := s.node.Store.Close(); e != nil {
			err = errors.Join(err, fmt.Errorf("close the store: %w", e))
		}
		_ = s.node.Shelf.Close() // its files are only read
	}) || !settled {
		return errLeftOpen
	}
	return err
}

// openDisks opens the directories that work, and serves their volumes and shards.
func (s *Server) openDisks(name string) (err error) {
	cfg := &s.cfg
	manager := disks.New(disks.Config{
		Dirs: cfg.Dirs, FS: cfg.FS, StateDir: cfg.StateDir, StatePaths: cfg.StatePaths, HungAfter: cfg.DiskTimeout, SharedDevice: cfg.SharedDevice,
		Inherited: []string{lifeName, roster.ClusterName, trustedtime.VolumeFile}, Pin: s.pin,
		Storage: storage.Config{Sync: cfg.Fsync, Logger: cfg.Logger, Now: s.stamp, Cutoff: s.cutoff, Latest: s.latest,
			MinFreePercent: cfg.MinFreePercent, MinFreeBytes: cfg.MinFreeBytes,
			ReserveForCompaction: cfg.ReserveForVacuum, Shards: s.network, Disk: cfg.Disk},
	}, s.node)
	store, err := manager.Open()
	if err == nil {
		s.node.Self, err = store.Identify(cfg.URL)
	}
	if err == nil {
		s.node.Shelf, err = erasure.OpenShelf(manager.FS(), nil, cfg.Logger, s.node.Changed)
	}
	if err != nil {
		manager.Close()
		return errors.Join(err, store.Close())
	}
	if name != cfg.URL {
		s.node.Self = store.Rename(s.node.Self, name)
	}
	s.disks.Store(manager)
	s.loadClock(store)
	s.serveVolumes(store)
	if err := manager.Serve(); err != nil {
		defer manager.Close()
		return errors.Join(err, s.closeStore(true))
	}
	return nil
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

// handle routes a request.
func (s *Server) handle(ctx *fasthttp.RequestCtx) {
	path := ctx.Path()
	if blobapi.IsBlob(path) {
		s.blobs.Serve(ctx, path)
		return
	}
	p, ok := s.pages[string(path)]
	switch {
	case !ok && ctx.IsOptions() && (string(ctx.RequestURI()) == "*" || string(path) == "/"): // the server as a whole
		blobapi.AllowBlob(ctx)
		return
	case !ok:
		httpx.Error(ctx, fasthttp.StatusNotFound, "nothing is here: blobs are at /volume,key as in /3,01637037d6, figures at /status")
		return
	}
	if httpx.Allow(ctx, p.Methods...) {
		p.Serve(ctx)
	}
}

// access says who may send a request in a cluster with a secret.
func (s *Server) access(ctx *fasthttp.RequestCtx) (httpx.Access, error) {
	path := ctx.Path()
	if blobapi.IsBlob(path) {
		return s.blobs.Access(ctx)
	}
	if p, ok := s.pages[string(path)]; ok {
		return p.Access, nil
	}
	return httpx.AccessOpen, nil // nothing is there
}
