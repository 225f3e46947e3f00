package master

import (
	"context"
	"errors"
	"fmt"
	"time"

	"weed/internal/clusterid"
	"weed/internal/wire"
	"weed/master/state"
)

// A master that learns that its cluster was superseded, because a new one was made of a survivor, decides nothing any
// more, whatever majority it has: volume servers may have gone over, and keys would be given by two clusters.

// errSuperseded says so to whoever asks.
var errSuperseded = errors.New("this master belongs to a cluster that was given up for one that was recovered: stop it, empty its -mdir, " +
	"and start it with the -peers of the new one")

// errClaimed is for a master with an empty directory that founded a cluster of its own, though it is one of another.
var errClaimed = errors.New("this master has an empty -mdir and no -peers, but it is one of the masters of another cluster")

// claimLasts is for how long a claim of another master counts, which repeats it every second or so.
const claimLasts = 10 * time.Second

// objection is a reason why this master may decide nothing, whatever Raft says.
type objection struct {
	err   error
	until time.Time // zero for ever
}

// objected returns the reason why this master decides nothing, nil if there is none.
func (m *Master) objected() error {
	o := m.objection.Load()
	if o == nil || !o.until.IsZero() && time.Now().After(o.until) {
		return nil
	}
	return o.err
}

// errFirstRelease keeps those masters out that would send volume servers answers without the id of the cluster.
var errFirstRelease = errors.New("the cluster was recovered, and masters of this version know nothing of that: upgrade this master")

// errLaterFormat keeps those masters out that would skip commands of the log.
var errLaterFormat = errors.New("the cluster has records that masters of this version can't read: upgrade this master")

// clusterID returns the id of this master's cluster, the zero one while it has none.
func (m *Master) clusterID() clusterid.ID {
	id, _ := m.machine.ClusterID()
	return clusterid.ID(id)
}

// nameCluster gives the cluster an id if it has none yet.
func (m *Master) nameCluster(ctx context.Context) error {
	if !m.clusterID().IsZero() {
		return nil
	}
	_, err := propose(ctx, m.store, state.SetClusterID(state.ClusterID(clusterid.New())))
	return err
}

// admit decides on masters that want to join, by the version of what they know.
func (m *Master) admit(version int) error {
	if version == 0 && m.clusterID().Generation() > 0 {
		return errFirstRelease
	}
	if needed, _ := m.machine.Format(); version == 0 && needed > state.FirstFormat {
		return errLaterFormat
	}
	return nil
}

// meet hears of the cluster of a master that was a member of this one.
func (m *Master) meet(address, cluster string) {
	other, err := clusterid.Parse(cluster)
	if err != nil || other.IsZero() {
		return
	}
	own := m.clusterID()
	// The old cluster may not have had an id yet when the new one was made of its member.
	recovered := other.Generation() > 0 && own.Generation() == 0
	if r := other.Compare(own); r == clusterid.Supersedes || r == clusterid.Strange && recovered {
		m.giveUp(address)
	}
}

// checkServer hears of the cluster that a volume server belongs to.
func (m *Master) checkServer(hb *wire.Heartbeat) error {
	other, err := clusterid.Parse(hb.Cluster)
	if err == nil && other.Compare(m.clusterID()) == clusterid.Supersedes {
		m.giveUp(hb.URL)
	}
	return m.objected()
}

// claimed hears of a master that counts this one among those of another cluster. If this one has founded a cluster in which
// nothing was stored yet, it has lost its directory, and was started without the others.
func (m *Master) claimed(by, cluster string) {
	other, err := clusterid.Parse(cluster)
	if r := other.Compare(m.clusterID()); err != nil || r == clusterid.Superseded || r == clusterid.Rival ||
		m.clusterID().Generation() > 0 || m.machine.LastVolumeID() > 0 {
		return
	}
	text := fmt.Errorf("%w, as %s says: stop it, empty its -mdir again and start it with -peers=%s, or take it out there with cluster.remove", errClaimed, by, by)
	if m.objected() == nil {
		m.log.Error(text.Error())
	}
	m.objection.Store(&objection{err: text, until: time.Now().Add(claimLasts)})
}

// giveUp has this master decide nothing any more.
func (m *Master) giveUp(told string) {
	if before := m.objection.Swap(&objection{err: errSuperseded}); before == nil || before.err != errSuperseded {
		m.log.Error(errSuperseded.Error(), "toldBy", told)
	}
}
