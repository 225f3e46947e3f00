package term

import (
	"context"
	"sync/atomic"
	"time"

	"weed/internal/blob"
	"weed/internal/cluster/space"
	"weed/internal/wire"
	"weed/master/internal/async"
	"weed/master/internal/node"
	"weed/master/state"
	"weed/topology"
)

// A Term is one term of leadership, with the soft state that all controllers share.
type Term struct {
	*node.Node
	Tree      *topology.Tree
	Records   *Records
	Lease     *Lease
	News      async.News // of heartbeats
	Lag       Lag
	Late      LateServers
	Newcomers *Newcomers
	Needless  Needless
	Meters    Meters
	Ledger    space.Ledger // the disk space that jobs have reserved
	census    census
	// Filling says that the topology lacks some volumes on record.
	Filling atomic.Bool
	// A send triggers the pending deletions at once, the decisions on half-created volumes and orphan replicas, or the choice of vacuums.
	DeletionsDue, SettlingDue, VacuumsDue chan struct{}

	Started time.Time // by the clock by which servers expire
	// WarmUpEnd is when the volume servers have all had the time to report.
	WarmUpEnd time.Time
	// FirstReportsEnd is zero unless the term began without records. No volume is created before this time.
	FirstReportsEnd time.Time

	Ctx  context.Context // ends with the term
	end  context.CancelFunc
	Jobs async.Jobs // what the term has started
}

// freshWarmUp is how long the first leader of a cluster waits for its first volume servers. These usually start together with the master,
// and retry every half second.
const freshWarmUp = 3 * time.Second

// Begin begins the term with Raft's number, on a view of the records. Its topology is empty until the caller fills it from that
// view. render is for topology.Config.
func Begin(parent context.Context, n *node.Node, number uint64, view *state.View, render func(*topology.Target) []byte) *Term {
	t := &Term{
		Node: n, Started: n.Now(), Jobs: async.Jobs{Clock: n.Clock},
		Tree: topology.New(topology.Config{
			SizeLimitBytes: n.Cfg.VolumeSizeLimitBytes, Pulse: n.Cfg.Pulse, Seed: n.Random(),
			Render: render, BoundOnly: true, GarbageShare: n.Cfg.GarbageThreshold, Volumes: view.VolumeCount(),
		}),
		Meters:       Meters{wire.WorkRepair: {}, wire.WorkDrain: {}, wire.WorkEncoding: {}, wire.WorkVacuum: {}, wire.WorkBalance: {}},
		DeletionsDue: make(chan struct{}, 1), SettlingDue: make(chan struct{}, 1), VacuumsDue: make(chan struct{}, 1),
	}
	t.Records = &Records{term: t, unsettled: map[blob.VolumeID]struct{}{}, lacking: map[blob.VolumeID]time.Time{}, changing: map[blob.VolumeID]struct{}{}}
	t.Lease = &Lease{term: t, number: number, began: time.Now(), jobs: async.Jobs{Clock: async.RealTime{}}}
	t.Lease.renewals.Jobs = &t.Lease.jobs
	t.Newcomers = &Newcomers{term: t, recorded: map[string]chan struct{}{}}
	t.Newcomers.waits.Jobs = &t.Jobs
	t.Filling.Store(true)
	began, warmUp := n.Clock.Now(), n.Cfg.Pulse*3/2
	if view.ServerCount() == 0 && n.Machine.LastVolumeID() == 0 {
		warmUp = min(warmUp, freshWarmUp)
		t.FirstReportsEnd = began.Add(min(n.Cfg.Pulse, FirstReportsTime))
	}
	t.WarmUpEnd = began.Add(warmUp)
	t.Ctx, t.end = context.WithCancel(parent)
	t.Lease.jobs.Start(t.Lease.keepLease)
	return t
}

// Close ends the term and waits for what it has started.
func (t *Term) Close() {
	t.end()
	t.Jobs.Close()
	t.Lease.jobs.Close()
}

// FirstReportsTime is a little longer than the retry interval of heartbeats in a small cluster. In a large cluster only some servers report
// in that time, but those servers remember the others.
const FirstReportsTime = 600 * time.Millisecond
