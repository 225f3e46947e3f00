package node

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/cluster/clusterid"
	"weed/internal/cluster/trustedtime"
	"weed/internal/task/outage"
	"weed/master/internal/async"
	"weed/master/internal/shared"
	"weed/master/state"
	"weed/raftstore"
)

// Fixed timeouts.
const (
	RaftTimeout  = 5 * time.Second  // of one proposal
	OrderTimeout = 15 * time.Second // of one command to a volume server
)

// Config holds the settings of master.Config that the controllers need, with their defaults filled in.
type Config struct {
	Address              string
	MetaDir              string
	VolumeSizeLimitBytes uint64
	Pulse                time.Duration
	RepairDelay          time.Duration
	GarbageThreshold     float64
	LateVacuums          bool // the threshold is the default, and holds only for servers that clients do not write to
	Erasure              state.Policy
	ErasureAfter         time.Duration
	NoStripes            bool
	DefaultReplication   blob.Placement
	Survive              int
	IsWholeServer        bool // the master is part of weed server
	AcceptStore          clusterid.Line
}

// Counters are the metrics that controllers count.
type Counters struct {
	Assigned, Refused, Submitted, Grown, Heartbeats, ReadBytes, Reports prometheus.Counter
}

// A Commander sends commands and questions to the server at a host:port, and decodes its response. *client.Client is one.
type Commander interface {
	PostJSON(ctx context.Context, host, path string, in, out any) error
	GetJSON(ctx context.Context, host, path string, out any) error
}

// A Node is what every master has, whether it leads or not.
type Node struct {
	Cfg     Config
	Log     *slog.Logger
	Clock   async.Clock
	Now     func() time.Time // the clock by which servers expire: Clock.Now, unless the owner replaces it
	Random  func() uint64    // for placement and the ids of codes: rand.Uint64, unless a simulator replaces it
	Machine *state.Machine
	Lineage *Lineage
	Metrics Counters
	Clocks  Clocks
	// Shared has the tables below, and those of the leader's controllers.
	Shared    *shared.Tables
	Backups   Backups
	Restore   RestoreMark
	LastDrain *shared.Table[int, DrainOrder]
	KnownSets KnownSets
	Owners    Owners
	// Troubles logs the failures that requests and heartbeats meet again and again.
	Troubles *outage.Set

	// The owner sets these before anything runs.
	Store  *raftstore.Store
	Client *client.Client
	Orders Commander       // for commands to volume servers
	Probes Commander       // asks volume servers for their identity and their last vacuum: Client, unless they are simulated
	Calls  context.Context // of calls to other servers; ends when the master has drained

	knowledge knowledge
}

// New returns a node with an empty state.
func New(cfg Config, log *slog.Logger, clock async.Clock) *Node {
	n := &Node{Cfg: cfg, Log: log, Clock: clock, Now: clock.Now, Random: rand.Uint64, Machine: state.New(), Troubles: outage.NewSet(log)}
	n.Lineage = &Lineage{node: n}
	n.Clocks = Clocks{Clock: trustedtime.New(), cfg: &n.Cfg, heard: map[string]heardClock{}}
	n.Shared = shared.New(shared.Host{Dir: cfg.MetaDir, Log: log, Troubles: n.Troubles, Clock: clock, Cluster: n.ClusterID, Others: n.soundMasters,
		Post: func(ctx context.Context, master string, request, response *shared.Message) error {
			return n.Client.PostJSON(ctx, master, shared.Path, request, response)
		}})
	n.Backups, n.KnownSets, n.Owners, n.LastDrain = newBackups(n), newKnownSets(n), newOwners(n), newLastDrain(n)
	n.Restore = newRestoreMark(n)
	return n
}

// soundMasters returns the other masters that report no trouble. A request to a master whose disk hangs would hang too.
func (n *Node) soundMasters() (others []string) {
	for _, member := range n.Store.Members() {
		if member.ID != n.Cfg.Address && member.Trouble == "" {
			others = append(others, member.ID)
		}
	}
	return others
}

// RevisionAfter returns the revision for a change of a shared entry. The clock lets it win over changes that this master has missed.
func (n *Node) RevisionAfter(last int64) int64 { return max(last+1, n.Now().UnixMilli()) }

// Propose puts a command through Raft, within the term and a time limit.
func Propose[R any](ctx context.Context, to *raftstore.Store, command state.Command[R]) (R, error) {
	ctx, cancel := context.WithTimeout(ctx, RaftTimeout)
	defer cancel()
	return state.Do(ctx, to, command)
}

// CatchingUp reports whether the records may be older than the copies.
func (n *Node) CatchingUp() bool { return n.Store.Recovered() }

// ClusterID returns the id of this master's cluster, the zero one while it has none.
func (n *Node) ClusterID() clusterid.ID {
	id, _ := n.Machine.ClusterID()
	return clusterid.ID(id)
}
