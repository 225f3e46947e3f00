package node

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"weed/internal/cluster/clusterid"
	"weed/internal/wire"
	"weed/master/state"
	"weed/raftstore"
)

// A cluster is superseded when a new cluster was recovered from one of its masters. A master that learns this stops deciding, even with a
// quorum: volume servers may have joined the new cluster, and two clusters would hand out the same keys.

// ErrSuperseded is the error that every caller gets then.
var ErrSuperseded = errors.New("this master belongs to a cluster that was replaced by a recovered cluster: stop it, empty its -mdir, and start it with the " +
	"-peers of the new one")

// ErrClaimed is for a master that founded a new cluster in an empty directory, although it is a member of another cluster.
var ErrClaimed = errors.New("this master has an empty -mdir and no -peers, but it is one of the masters of another cluster")

// claimLasts is how long another master's claim is valid. That master repeats its claim about once a second.
const claimLasts = 10 * time.Second

// Lineage decides which cluster a master belongs to, and whether that cluster still counts.
type Lineage struct {
	met       sync.Map // see MetAt
	node      *Node
	Objection atomic.Pointer[objection]
}

// objection is a reason why this master must not decide, even if Raft says that it leads.
type objection struct {
	err   error
	until time.Time // zero if the objection never expires
}

// Objected returns the reason why this master must not decide, or nil.
func (l *Lineage) Objected() error {
	o := l.Objection.Load()
	if o == nil || !o.until.IsZero() && time.Now().After(o.until) {
		return nil
	}
	return o.err
}

// ErrFirstRelease refuses masters that would respond to volume servers without the cluster id.
var ErrFirstRelease = errors.New("the cluster was recovered, and masters of this version do not support recovery: upgrade this master")

// ErrLaterFormat refuses masters that would skip commands of the log.
var ErrLaterFormat = errors.New("the cluster has records that masters of this version can't read: upgrade this master")

// NameCluster gives the cluster an id if it has none yet.
func (l *Lineage) NameCluster(ctx context.Context) error {
	if !l.node.ClusterID().IsZero() {
		return nil
	}
	_, err := Propose(ctx, l.node.Store, state.SetClusterID(state.ClusterID(clusterid.New())))
	return err
}

// Admit decides whether a master of this version may join.
func (l *Lineage) Admit(version int) error {
	if version == 0 && l.node.ClusterID().Generation() > 0 {
		return ErrFirstRelease
	}
	if needed, _ := l.node.Machine.Format(); version == 0 && needed > state.FirstFormat {
		return ErrLaterFormat
	}
	if version < raftstore.LatestVersion && l.node.Machine.HasChanges() {
		return ErrLaterFormat
	}
	return nil
}

// MetAt returns the store of the foreign master that has last responded at an address, or 0.
func (l *Lineage) MetAt(address string) clusterid.Line {
	found, _ := l.met.Load(address)
	line, _ := found.(clusterid.Line)
	return line
}

// Meet checks the cluster id of a former member, and gives up if that member's cluster supersedes this cluster.
func (l *Lineage) Meet(address, cluster string) {
	l.met.Store(address, clusterid.LineOf(cluster))
	other, err := clusterid.Parse(cluster)
	if err != nil || other.IsZero() {
		return
	}
	own := l.node.ClusterID()
	// The old cluster may not have had an id yet when the new cluster was recovered from its member.
	recovered := other.Generation() > 0 && own.Generation() == 0
	if r := other.Compare(own); r == clusterid.Supersedes || r == clusterid.Strange && recovered {
		l.giveUp(address)
	}
}

// CheckServer checks the cluster id in a heartbeat, and gives up if that cluster supersedes this cluster.
func (l *Lineage) CheckServer(hb *wire.Heartbeat) error {
	other, err := clusterid.Parse(hb.Cluster)
	if err == nil && other.Compare(l.node.ClusterID()) == clusterid.Supersedes {
		l.giveUp(hb.URL)
	}
	return l.Objected()
}

// Claimed is called when a master of another cluster reports that this master is a member there. If this master's own cluster has stored
// nothing yet, this master has lost its directory and was restarted without its peers.
func (l *Lineage) Claimed(by, cluster string) {
	other, err := clusterid.Parse(cluster)
	if r := other.Compare(l.node.ClusterID()); err != nil || r == clusterid.Superseded || r == clusterid.Rival ||
		l.node.ClusterID().Generation() > 0 || l.node.Machine.LastVolumeID() > 0 {
		return
	}
	text := fmt.Errorf("%w, as %s says: stop it, empty its -mdir again and start it with -peers=%s, or remove it there with cluster.remove", ErrClaimed, by, by)
	if l.Objected() == nil {
		l.node.Log.Error(text.Error())
	}
	l.Objection.Store(&objection{err: text, until: time.Now().Add(claimLasts)})
}

// giveUp stops all decisions of this master for good.
func (l *Lineage) giveUp(told string) {
	if before := l.Objection.Swap(&objection{err: ErrSuperseded}); before == nil || before.err != ErrSuperseded {
		l.node.Log.Error(ErrSuperseded.Error(), "toldBy", told)
	}
}
