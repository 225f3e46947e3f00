package master

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/valyala/fasthttp"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/cluster/clusterid"
	"weed/internal/http/httpx"
	"weed/internal/security/trust"
	"weed/internal/wire"
	"weed/master/internal/async"
	"weed/master/internal/httpapi"
	"weed/master/internal/leadership"
	"weed/master/internal/node"
	"weed/master/internal/submit"
	"weed/master/internal/term"
	"weed/master/state"
	"weed/raftstore"
)

// ErrConfig is the kind of every complaint about a Config.
var ErrConfig = errors.New("invalid configuration")

// Config says what a Master is. The zero value of a field means its default.
type Config struct {
	// Address is the host:port that others are told (127.0.0.1:9333).
	Address string
	// Bind is the host:port to listen on (Address).
	Bind string
	// MetaDir is the directory of the Raft log and snapshots (the current one). It is made when missing.
	MetaDir string
	// Peers lists the masters of the cluster to be, host:port each (none: this one alone).
	Peers []string
	// WaitForPeers founds a cluster only when all Peers have answered (false: a majority is enough).
	WaitForPeers bool
	// NeverVotes says that this master is not one of Peers. It follows them, answers lookups and passes other requests on.
	NeverVotes bool
	// Seat is set for a master that may move between the disks of its machine.
	Seat raftstore.Seat
	// VolumeSizeLimitBytes is the size from which a volume is assigned no more blobs (30000 MiB).
	VolumeSizeLimitBytes uint64
	// DefaultReplication is the placement of blobs whose assign names none (000).
	DefaultReplication blob.Placement
	// Survive is how many disks or machines may fail at once: 1 or 2 (0: the other fields decide). It raises DefaultReplication, and turns
	// erasure coding on unless Erasure is set. It applies until the masters have a record of their own.
	Survive int
	// Pulse is the time between two heartbeats of a volume server (5 s).
	Pulse time.Duration
	// RepairDelay is how long a copy may be missing before another server gets one (10 min).
	RepairDelay time.Duration
	// GarbageThreshold is the share of a volume's bytes, 0 to 1, that must be deleted for a vacuum. With 0 it is 0.3 on idle disks,
	// and vacuums are later while clients write.
	GarbageThreshold float64
	// Erasure says whether and how volumes are erasure-coded, unless their collection has a policy (off, unless the cluster
	// is to survive losses).
	Erasure state.Policy
	// ErasureAfter is how long a volume that is not full must have had no write before it is encoded (a week).
	ErasureAfter time.Duration
	// NoStripes has large objects written as copies, and encoded with their volumes. Existing stripes stay.
	NoStripes bool
	// IdleTimeout is how long a client may send nothing (30 s).
	IdleTimeout time.Duration
	// SeaweedAnswers makes answers those of SeaweedFS 4 where they differ, but for this project's own programs.
	SeaweedAnswers bool
	// MaxConns bounds open connections (what the limit of open files allows).
	MaxConns int
	// Guard says who may write, and has the secret of the cluster (nil: everybody may, and there is none).
	Guard *httpx.Guard
	// TokenLife is how long a client may take from the assign of a blob to the begin of its put (trust.Life).
	TokenLife time.Duration
	// Version is what /dir/status and others show.
	Version string
	// Console serves all paths below /ui/ (nil: there is none).
	Console fasthttp.RequestHandler
	// MachineMetrics serves the metrics of all processes of a machine with several disks (nil: this master is no part of one).
	MachineMetrics fasthttp.RequestHandler
	// Backups starts a backup when an administrator asks (nil: this master has no target for backups).
	Backups wire.BackupRunner
	// OnLead is called with true when this master begins to lead, and with false when it leads no more (nil: nobody asks).
	OnLead func(leads bool)
	// OwnDirs are the absolute paths that the operator has given to the servers of this machine. In an open cluster, only these paths
	// appear in a command that changes the modes of files.
	OwnDirs []string
	// VolumeServer and MetadataSynced are the other servers of this process, for /cluster/synced: the volume server's host:port (""), and a
	// check of the copy of the metadata (nil). A machine with a volume server for each disk gives a comma list.
	VolumeServer   string
	MetadataSynced func(context.Context) error

	cut httpapi.Cut // of large files
}

func (c Config) withDefaults() (Config, error) {
	if c.Address == "" {
		c.Address = "127.0.0.1:9333"
	}
	if c.Bind == "" {
		c.Bind = c.Address
	}
	if c.MetaDir == "" {
		c.MetaDir = "."
	}
	if c.VolumeSizeLimitBytes == 0 {
		c.VolumeSizeLimitBytes = 30000 << 20
	}
	if c.Pulse == 0 {
		c.Pulse = 5 * time.Second
	}
	if c.RepairDelay == 0 {
		c.RepairDelay = 10 * time.Minute
	}
	if c.GarbageThreshold == 0 {
		c.GarbageThreshold = 0.3
	}
	if c.ErasureAfter == 0 {
		c.ErasureAfter = 7 * 24 * time.Hour
	}
	if c.OnLead == nil {
		c.OnLead = func(bool) {}
	}
	if c.TokenLife == 0 {
		c.TokenLife = trust.Life
	}
	if c.IdleTimeout == 0 {
		c.IdleTimeout = 30 * time.Second
	}
	if c.cut == (httpapi.Cut{}) {
		c.cut = httpapi.Cut{BlobBytes: 64 << 20, ChunkBytes: 8 << 20}
	}
	for _, address := range []string{c.Address, c.Bind} {
		if _, _, err := net.SplitHostPort(address); err != nil {
			return c, fmt.Errorf("%w: %q is not host:port", ErrConfig, address)
		}
	}
	if !(c.GarbageThreshold > 0 && c.GarbageThreshold <= 1) {
		return c, fmt.Errorf("%w: a garbage threshold of %g is not a share from 0 to 1", ErrConfig, c.GarbageThreshold)
	}
	if p, err := state.ParsePolicy(c.Erasure.String()); err != nil || p != c.Erasure {
		return c, fmt.Errorf("%w: %+v is no policy of erasure coding", ErrConfig, c.Erasure)
	}
	if c.Survive < 0 || c.Survive > state.MaxLosses {
		return c, fmt.Errorf("%w: a cluster survives 1 or %d losses, not %d", ErrConfig, state.MaxLosses, c.Survive)
	}
	if c.Pulse < 0 || c.IdleTimeout < 0 || c.RepairDelay < 0 || c.ErasureAfter < 0 {
		return c, fmt.Errorf("%w: a time is negative", ErrConfig)
	}
	return c, nil
}

// Deps are what a Master works with. The zero value of a field means its default.
type Deps struct {
	Logger   *slog.Logger         // nil: discard
	Registry *prometheus.Registry // of /metrics; nil: one of its own
	Now      func() time.Time     // the clock by which servers expire; nil: time.Now
	Listener net.Listener         // nil: one on Config.Bind; Run closes it
}

// Master is one master server.
type Master struct {
	cfg        Config
	deps       Deps
	node       *node.Node
	pin        *clusterid.Pin
	leadership *leadership.Watcher
	api        *httpapi.Server
	addr       atomic.Pointer[string]
}

// New checks the configuration and returns a Master that has touched nothing yet. It fails with ErrConfig.
func New(cfg Config, deps Deps) (*Master, error) { return newOnClock(cfg, deps, async.RealTime{}) }

func newOnClock(cfg Config, deps Deps, clock async.Clock) (*Master, error) {
	late := cfg.GarbageThreshold == 0
	cfg, err := cfg.withDefaults()
	if err != nil {
		return nil, err
	}
	if deps.Logger == nil {
		deps.Logger = slog.New(slog.DiscardHandler)
	}
	if deps.Registry == nil {
		deps.Registry = prometheus.NewRegistry()
	}
	pin := cmp.Or(cfg.Guard.Store(), new(clusterid.Pin))
	n := node.New(node.Config{Address: cfg.Address, MetaDir: cfg.MetaDir, VolumeSizeLimitBytes: cfg.VolumeSizeLimitBytes, Pulse: cfg.Pulse,
		RepairDelay: cfg.RepairDelay, GarbageThreshold: cfg.GarbageThreshold, LateVacuums: late, Erasure: cfg.Erasure, ErasureAfter: cfg.ErasureAfter, NoStripes: cfg.NoStripes,
		DefaultReplication: cfg.DefaultReplication, Survive: cfg.Survive, IsWholeServer: cfg.VolumeServer != "", AcceptStore: pin.Wanted}, deps.Logger, clock)
	pin.Follow(n.Line)
	if deps.Now != nil {
		n.Now = deps.Now
	}
	abandoned := submit.NewLeftovers(n)
	m := &Master{cfg: cfg, deps: deps, node: n, pin: pin, leadership: leadership.New(n, abandoned, cfg.OnLead)}
	m.api = httpapi.New(httpapi.Config{SeaweedAnswers: cfg.SeaweedAnswers, Guard: cfg.Guard,
		TokenLife: cfg.TokenLife, Version: cfg.Version, Console: cfg.Console, MachineMetrics: cfg.MachineMetrics, Backups: cfg.Backups, Cut: cfg.cut,
		OwnDirs: cfg.OwnDirs, VolumeServer: cfg.VolumeServer, MetadataSynced: cfg.MetadataSynced},
		n, m.leadership, abandoned, deps.Registry)
	cfg.Guard.Register(deps.Registry)
	if n.Metrics, err = newMetrics(deps.Registry, m.leadership, n); err == nil {
		err = deps.Registry.Register(httpapi.ProblemMetrics{API: m.api})
	}
	if err != nil {
		return nil, fmt.Errorf("register metrics: %w", err)
	}
	return m, nil
}

// Run serves until ctx ends, then answers the requests under way, ends what it has started and returns nil.
// Any other return is a failure to start or of the listener, or a *raftstore.CopyError. A Master runs once.
func (m *Master) Run(ctx context.Context) (err error) {
	ln := m.deps.Listener
	if ln == nil {
		if ln, err = httpx.Listen(m.cfg.Bind); err != nil {
			return err
		}
	}
	addr := ln.Addr().String()
	m.addr.Store(&addr)
	mux := httpx.SplitRaft(ln, m.cfg.IdleTimeout, m.cfg.Guard, m.node.Log)
	defer func() { err = errors.Join(err, mux.Close()) }()

	calls, endCalls := context.WithCancel(context.Background())
	defer endCalls()
	m.node.Calls = calls
	if m.node.Client, err = client.New(client.Config{MaxConnsPerHost: 1024, Trust: m.cfg.Guard.Peers(), Store: m.pin.Send}); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, m.node.Client.Close()) }()
	// A repair gives orders to thousands of servers, few to each: their connections must not stay.
	orders, err := client.New(client.Config{MaxIdle: time.Second, Trust: m.cfg.Guard.Peers(), Store: m.pin.Send})
	if err != nil {
		return err
	}
	m.node.Orders, m.node.Probes = orders, m.node.Client
	defer func() { err = errors.Join(err, orders.Close()) }()

	ctx, stop := context.WithCancelCause(ctx)
	defer func() {
		if refusal, ok := errors.AsType[*raftstore.CopyError](context.Cause(ctx)); ok {
			err = errors.Join(refusal, err)
		}
		stop(nil)
	}()
	m.node.Store, err = raftstore.Open(raftstore.Config{
		Dir: raftDir(m.cfg.MetaDir), ID: m.cfg.Address, Peers: m.cfg.Peers, Listener: mux.Raft(), Dial: m.dialRaft,
		Logger: m.node.Log, WaitForAll: m.cfg.WaitForPeers, NeverVotes: m.cfg.NeverVotes, Seat: m.cfg.Seat,
		MoveTimeout: term.SilentPulses * m.cfg.Pulse, Refused: stop,
		Cluster: func() string { return m.node.ClusterID().String() }, Meet: m.node.Lineage.Meet, Claimed: m.node.Lineage.Claimed, Admit: m.node.Lineage.Admit,
	}, m.node.Machine)
	if err != nil {
		return fmt.Errorf("open the master's state in %s: %w", m.cfg.MetaDir, err)
	}
	defer func() { err = errors.Join(err, m.node.Store.Close()) }()
	if err := m.deps.Registry.Register(attendance{m.node.Store}); err != nil {
		return fmt.Errorf("register metrics: %w", err)
	}

	m.leadership.LoadClock()
	leading, stopLeading := context.WithCancel(context.Background())
	followed := make(chan struct{})
	go func() {
		defer close(followed)
		m.leadership.Run(leading)
	}()
	defer func() {
		stopLeading()
		endCalls()
		_ = m.node.Store.UnlessHung(func() error { // Close reports it
			<-followed
			return nil
		})
	}()

	m.node.Log.Info("master listens", "address", addr, "advertised", m.cfg.Address, "metaDir", m.cfg.MetaDir)
	return httpx.New(m.api.Routes(httpx.Config{
		Name: "master", IdleTimeout: m.cfg.IdleTimeout, MaxConns: m.cfg.MaxConns, Guard: m.cfg.Guard, Logger: m.node.Log, Raft: mux.Offer, Registry: m.deps.Registry,
	})).Serve(ctx, mux.HTTP())
}

// Addr returns the address that Run listens on, "" before it does.
func (m *Master) Addr() string {
	if addr := m.addr.Load(); addr != nil {
		return *addr
	}
	return ""
}

// dialRaft connects to another master's Raft.
func (m *Master) dialRaft(address string, timeout time.Duration) (net.Conn, error) {
	return m.cfg.Guard.Peers().Dial(context.Background(), &net.Dialer{Timeout: timeout}, address, trust.Raft)
}
