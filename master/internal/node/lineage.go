package node

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"weed/internal/clusterid"
	"weed/internal/wire"
	"weed/master/state"
)

// A master that learns that its cluster was superseded, because a new one was made of a survivor, decides nothing any
// more, whatever majority it has: volume servers may have gone over, and keys would be given by two clusters.

// ErrSuperseded is the error that every caller gets then.
var ErrSuperseded = errors.New("this master belongs to a cluster that was given up for one that was recovered: stop it, empty its -mdir, " +
	"and start it with the -peers of the new one")

// ErrClaimed is for a master with an empty directory that founded a cluster of its own, though it is one of another.
var ErrClaimed = errors.New("this master has an empty -mdir and no -peers, but it is one of the masters of another cluster")

// claimLasts is for how long a claim of another master counts, which repeats it every second or so.
const claimLasts = 10 * time.Second

// Lineage decides which cluster a master belongs to, and whether that cluster still counts.
type Lineage struct {
	node      *Node
	Objection atomic.Pointer[objection]
}

// objection is a reason why this master may decide nothing, whatever Raft says.
type objection struct {
	err   error
	until time.Time // zero for ever
}

// Objected returns the reason why this master decides nothing, nil if there is none.
func (l *Lineage) Objected() error {
	o := l.Objection.Load()
	if o == nil || !o.until.IsZero() && time.Now().After(o.until) {
		return nil
	}
	return o.err
}

// ErrFirstRelease keeps those masters out that would send volume servers answers without the id of the cluster.
var ErrFirstRelease = errors.New("the cluster was recovered, and masters of this version know nothing of that: upgrade this master")

// ErrLaterFormat keeps those masters out that would skip commands of the log.
var ErrLaterFormat = errors.New("the cluster has records that masters of this version can't read: upgrade this master")

// NameCluster gives the cluster an id if it has none yet.
func (l *Lineage) NameCluster(ctx context.Context) error {
	if !l.node.ClusterID().IsZero() {
		return nil
	}
	_, err := Propose(ctx, l.node.Store, state.SetClusterID(state.ClusterID(clusterid.New())))
	return err
}

// Admit decides on masters that want to join, by the version of what they know.
func (l *Lineage) Admit(version int) error {
	if version == 0 && l.node.ClusterID().Generation() > 0 {
		return ErrFirstRelease
	}
	if needed, _ := l.node.Machine.Format(); version == 0 && needed > state.FirstFormat {
		return ErrLaterFormat
	}
	return nil
}

// Meet hears of the cluster of a master that was a member of this one.
func (l *Lineage) Meet(address, cluster string) {
	other, err := clusterid.Parse(cluster)
	if err != nil || other.IsZero() {
		return
	}
	own := l.node.ClusterID()
	// The old cluster may not have had an id yet when the new one was made of its member.
	recovered := other.Generation() > 0 && own.Generation() == 0
	if r := other.Compare(own); r == clusterid.Supersedes || r == clusterid.Strange && recovered {
		l.giveUp(address)
	}
}

// CheckServer hears of the cluster that a volume server belongs to.
func (l *Lineage) CheckServer(hb *wire.Heartbeat) error {
	other, err := clusterid.Parse(hb.Cluster)
	if err == nil && other.Compare(l.node.ClusterID()) == clusterid.Supersedes {
		l.giveUp(hb.URL)
	}
	return l.Objected()
}

// Claimed hears of a master that counts this one among those of another cluster. If this one has founded a cluster in which
// nothing was stored yet, it has lost its directory, and was started without the others.
func (l *Lineage) Claimed(by, cluster string) {
	other, err := clusterid.Parse(cluster)
	if r := other.Compare(l.node.ClusterID()); err != nil || r == clusterid.Superseded || r == clusterid.Rival ||
		l.node.ClusterID().Generation() > 0 || l.node.Machine.LastVolumeID() > 0 {
		return
	}
	text := fmt.Errorf("%w, as %s says: stop it, empty its -mdir again and start it with -peers=%s, or take it out there with cluster.remove", ErrClaimed, by, by)
	if l.Objected() == nil {
		l.node.Log.Error(text.Error())
	}
	l.Objection.Store(&objection{err: text, until: time.Now().Add(claimLasts)})
}

// GiveUp has this master decide nothing any more.
func (l *Lineage) giveUp(told string) {
	if before := l.Objection.Swap(&objection{err: ErrSuperseded}); before == nil || before.err != ErrSuperseded {
		l.node.Log.Error(ErrSuperseded.Error(), "toldBy", told)
	}
}
