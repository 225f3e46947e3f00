package master

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/valyala/fasthttp"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/httpx"
	"weed/internal/outage"
	"weed/internal/trust"
	"weed/internal/wire"
	"weed/master/state"
	"weed/raftstore"
)

// ErrConfig is the kind of every complaint about a Config.
var ErrConfig = errors.New("invalid configuration")

// Bounds that no one needs to set.
const (
	maxCount        = 1_000_000 // fids in one assign
	submitBudget    = 256 << 20 // bytes of the bodies of /submit in flight, but for those that are cut into chunks
	chunkBudget     = 128 << 20 // bytes of such chunks
	heartbeatLimit  = 64 << 20  // bytes of one heartbeat: more than 100,000 volumes
	heartbeatBudget = 128 << 20 // bytes of heartbeats in flight
	formLimit       = 1 << 20   // bytes of a form

	raftTimeout  = 5 * time.Second  // of one proposal
	orderTimeout = 15 * time.Second // of one order to a volume server
)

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
	// VolumeSizeLimitBytes is the size from which a volume is assigned no more blobs (30000 MiB).
	VolumeSizeLimitBytes uint64
	// DefaultReplication is the placement of blobs whose assign names none (000).
	DefaultReplication blob.Placement
	// Pulse is the time between two heartbeats of a volume server (5 s).
	Pulse time.Duration
	// RepairDelay is how long a copy may be missing before another server gets one (10 min).
	RepairDelay time.Duration
	// GarbageThreshold is the share of a volume's bytes, 0 to 1, that must be deleted for a vacuum (0.3).
	GarbageThreshold float64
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
	// OnLead is called with true when this master begins to lead, and with false when it leads no more (nil: nobody asks).
	OnLead func(leads bool)

	cut cut // of large files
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
	if c.OnLead == nil {
		c.OnLead = func(bool) {}
	}
	if c.TokenLife == 0 {
		c.TokenLife = trust.Life
	}
	if c.IdleTimeout == 0 {
		c.IdleTimeout = 30 * time.Second
	}
	if c.cut == (cut{}) {
		c.cut = cut{blobBytes: 64 << 20, chunkBytes: 8 << 20}
	}
	for _, address := range []string{c.Address, c.Bind} {
		if _, _, err := net.SplitHostPort(address); err != nil {
			return c, fmt.Errorf("%w: %q is not host:port", ErrConfig, address)
		}
	}
	if !(c.GarbageThreshold > 0 && c.GarbageThreshold <= 1) {
		return c, fmt.Errorf("%w: a garbage threshold of %g is not a share from 0 to 1", ErrConfig, c.GarbageThreshold)
	}
	if c.Pulse < 0 || c.IdleTimeout < 0 || c.RepairDelay < 0 {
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
	cfg     Config
	deps    Deps
	log     *slog.Logger
	metrics *metrics
	machine *state.Machine
	submits *httpx.Budget
	chunks  *httpx.Budget
	beats   *httpx.Budget
	// decoding has room for those that decode a long heartbeat.
	decoding chan struct{}
	// troubles are those that requests and pulses meet again and again.
	troubles *outage.Set
	client   *client.Client
	orders   *client.Client // for orders to volume servers
	// leftovers are what puts have left that were given up.
	leftovers leftovers
	// knowledge is which commands the other masters know.
	knowledge  knowledge
	lastFronts atomic.Pointer[[]wire.ServerOverview] // see followFronts
	store      *raftstore.Store                      // from Run on
	calls      context.Context                       // of calls to volume servers; ends when Run has drained

	cookies    cookies
	turn       atomic.Uint32              // rotates redirects over the replicas
	allegiance atomic.Pointer[allegiance] // nil before Run
	objection  atomic.Pointer[objection]  // to this master's deciding anything
	term       atomic.Pointer[term]       // nil while this master does not lead or has not caught up
	filling    atomic.Pointer[term]       // one that is about to be that, and knows enough volumes to assign: see fill
	addr       atomic.Pointer[string]
}

// New checks the configuration and returns a Master that has touched nothing yet. It fails with ErrConfig.
func New(cfg Config, deps Deps) (*Master, error) {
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
	if deps.Now == nil {
		deps.Now = time.Now
	}
	m := &Master{
		cfg: cfg, deps: deps, log: deps.Logger, machine: state.New(),
		submits: httpx.NewBudget(submitBudget, 0), chunks: httpx.NewBudget(chunkBudget, 0), beats: httpx.NewBudget(heartbeatBudget, 0),
		troubles: outage.NewSet(deps.Logger), decoding: make(chan struct{}, 2),
	}
	cfg.Guard.Register(deps.Registry)
	m.metrics, err = newMetrics(deps.Registry, m)
	if err != nil {
		return nil, fmt.Errorf("register metrics: %w", err)
	}
	return m, nil
}

// Addr returns the address that Run listens on, "" before it does.
func (m *Master) Addr() string {
	if addr := m.addr.Load(); addr != nil {
		return *addr
	}
	return ""
}

// Run serves until ctx ends, then answers the requests under way, ends what it has started and returns nil.
// Any other return is a failure to start or of the listener. A Master runs once.
func (m *Master) Run(ctx context.Context) (err error) {
	ln := m.deps.Listener
	if ln == nil {
		if ln, err = httpx.Listen(m.cfg.Bind); err != nil {
			return err
		}
	}
	addr := ln.Addr().String()
	m.addr.Store(&addr)
	mux := httpx.SplitRaft(ln, m.cfg.IdleTimeout, m.cfg.Guard, m.log)
	defer func() { err = errors.Join(err, mux.Close()) }()

	calls, endCalls := context.WithCancel(context.Background())
	defer endCalls()
	m.calls = calls
	if m.client, err = client.New(client.Config{MaxConnsPerHost: 1024, Trust: m.cfg.Guard.Peers()}); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, m.client.Close()) }()
	// A repair gives orders to thousands of servers, few to each: their connections must not stay.
	if m.orders, err = client.New(client.Config{MaxIdle: time.Second, Trust: m.cfg.Guard.Peers()}); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, m.orders.Close()) }()

	m.store, err = raftstore.Open(raftstore.Config{
		Dir: raftDir(m.cfg.MetaDir), ID: m.cfg.Address, Peers: m.cfg.Peers, Listener: mux.Raft(), Dial: m.dialRaft,
		Logger:  m.log,
		Cluster: func() string { return m.clusterID().String() }, Meet: m.meet, Claimed: m.claimed, Admit: m.admit,
	}, m.machine)
	if err != nil {
		return fmt.Errorf("open the master's state in %s: %w", m.cfg.MetaDir, err)
	}
	defer func() { err = errors.Join(err, m.store.Close()) }()
	if err := m.deps.Registry.Register(attendance{m.store}); err != nil {
		return fmt.Errorf("register metrics: %w", err)
	}

	leading, stopLeading := context.WithCancel(context.Background())
	followed := make(chan struct{})
	go func() {
		defer close(followed)
		var watch sync.WaitGroup
		watch.Go(func() { m.followLeader(leading) })
		watch.Go(func() { m.deleteLeftovers(leading) })
		watch.Go(func() { m.followFronts(leading) })
		m.followLeadership(leading)
		watch.Wait()
	}()
	defer func() {
		stopLeading()
		endCalls()
		<-followed
	}()

	m.log.Info("master listens", "address", addr, "advertised", m.cfg.Address, "metaDir", m.cfg.MetaDir)
	server := httpx.New(withConsole(httpx.Config{
		Name: "master", Handler: m.route, IdleTimeout: m.cfg.IdleTimeout, MaxConns: m.cfg.MaxConns, Guard: m.cfg.Guard, Logger: m.log,
		Raft: mux.Offer, Access: accessOf, Changes: changes, Registry: m.deps.Registry,
	}, m.cfg.Console))
	return server.Serve(ctx, mux.HTTP())
}

// dialRaft connects to another master's Raft.
func (m *Master) dialRaft(address string, timeout time.Duration) (net.Conn, error) {
	return m.cfg.Guard.Peers().Dial(context.Background(), &net.Dialer{Timeout: timeout}, address, trust.Raft)
}
