package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/cluster/capacity"
	"weed/internal/ops/backup/repo"
	"weed/internal/ops/remote"
	"weed/internal/wire"
)

// masters is what a restore asks of the masters for its volumes. A *client.Client has these methods.
type masters interface {
	Overview(ctx context.Context) (wire.Overview, error)
	SetSurvive(ctx context.Context, losses int, dry bool) (wire.SurvivePlan, error)
	RestoreRecords(ctx context.Context, old *wire.Records) error
	ReplicateAll(ctx context.Context) (client.Backlog, error)
	Erasure(ctx context.Context, id uint32) (client.ErasureStatus, error)
	AdoptVolume(ctx context.Context, id uint32, server string) (client.Copying, error)
	SetVolumeErasure(ctx context.Context, id uint32, policy string) error
}

// A shape is a cluster that is to take a point. It decides which replication the volumes get there, and how much space they take.
type shape struct {
	wire.Overview
	point   *repo.Point
	erasure client.ErasureStatus // without volumes
}

// takers returns the volume servers that may get volumes.
func takers(o *wire.Overview) (servers []*wire.ServerOverview) {
	for i := range o.Servers {
		if at := &o.Servers[i]; at.Role == wire.RoleVolume && at.DownSince == 0 && !at.Draining {
			servers = append(servers, at)
		}
	}
	return servers
}

func (sh *shape) read(ctx context.Context, m masters) (err error) {
	if sh.Overview, err = m.Overview(ctx); err == nil {
		sh.erasure, err = m.Erasure(ctx, 0)
	}
	sh.erasure.Volumes = nil
	return err
}

// awaitShape waits for the servers that are still starting, because people start the cluster and the restore in one go. A cluster that
// stays smaller than the saved cluster is taken as it is.
func (s *Source) awaitShape(ctx context.Context, m masters) (*shape, error) {
	sh, usable := &shape{point: s.Point}, false
	err := remote.Persist(ctx, remote.StartTime, func() error {
		err := sh.read(ctx, m)
		switch usable = err == nil && len(takers(&sh.Overview)) > 0; {
		case err != nil:
			return err
		case !usable:
			return remote.NotYet(errors.New("the cluster has no volume server: start one"))
		case !sh.isComplete():
			return remote.NotYet(errors.New("the cluster is smaller than the saved cluster"))
		}
		return nil
	})
	if usable {
		err = ctx.Err()
	}
	return sh, err
}

// isComplete reports whether more servers would change nothing but the free space.
func (sh *shape) isComplete() bool {
	servers, losses := len(takers(&sh.Overview)), cmp.Or(sh.losses(), sh.point.Masters.Survive)
	if servers < 2*losses+1 || sh.Survive.Losses == 0 && sh.Survive.Flag > 0 {
		return false
	}
	for i := range sh.point.Volumes {
		if sh.wanted(&sh.point.Volumes[i]).Copies() > servers {
			return false
		}
	}
	return true
}

// losses returns the cluster's own number of -survive, or 0.
func (sh *shape) losses() int { return cmp.Or(sh.Survive.Losses, sh.Survive.Flag) }

// inheritsLosses reports whether the cluster is to get the saved number of -survive. A number that its operator has chosen wins.
func (sh *shape) inheritsLosses() bool { return sh.losses() == 0 && sh.point.Masters.Survive > 0 }

// inheritLosses records the saved number of -survive, or the highest number that the cluster has the disks for.
func (s *Source) inheritLosses(ctx context.Context, m masters) error {
	saved := s.Point.Masters.Survive
	var refusal *client.StatusError
	for losses := saved; losses > 0; losses-- {
		err := persist(ctx, func() error {
			_, err := m.SetSurvive(ctx, losses, false)
			return err
		})
		if err == nil {
			break
		}
		// Masters up to 0.4.0 do not know the request.
		if status := remote.StatusOf(err); status != http.StatusConflict && status != http.StatusNotFound {
			return err
		}
		if refusal == nil {
			refusal, _ = errors.AsType[*client.StatusError](err)
		}
	}
	if refusal != nil {
		s.warn("the saved store had -survive=%d, which this cluster can't have (%s). weed status shows what it survives", saved, refusal.Message)
	}
	return nil
}

// fresh returns the replication of the cluster's new volumes.
func (sh *shape) fresh() blob.Placement {
	p, _ := blob.ParsePlacement(sh.DefaultReplication) // one copy if the masters do not say it
	return p
}

// wanted returns the replication that a volume gets if the cluster has enough servers.
func (sh *shape) wanted(v *repo.Volume) blob.Placement {
	saved := &sh.point.Masters
	p := placementOf(v)
	if asked, raised := saved.Raised[v.ID]; raised {
		if parsed, err := blob.ParsePlacement(asked); err == nil {
			p = parsed
		}
	}
	// The promise of -survive covers all volumes that have the default replication.
	if sh.losses() > 0 && p.String() == saved.Replication {
		return sh.fresh()
	}
	return p
}

// placement returns the replication that a volume gets.
func (sh *shape) placement(v *repo.Volume) blob.Placement {
	for _, p := range []blob.Placement{sh.wanted(v), sh.fresh()} {
		if p.Copies() <= len(takers(&sh.Overview)) {
			return p
		}
	}
	return blob.Placement{}
}

// ownPolicy returns the saved policy of erasure coding that a volume had for itself, or "".
func (sh *shape) ownPolicy(v *repo.Volume) string {
	if saved := sh.point.Masters.Erasure; saved != nil {
		return saved.Volumes[v.ID]
	}
	return ""
}

// policy returns the policy of erasure coding that a volume has after the restore.
func (sh *shape) policy(v *repo.Volume) string {
	var ofCollection string
	if saved := sh.point.Masters.Erasure; saved != nil {
		ofCollection = saved.Collections[v.Collection]
	}
	return cmp.Or(sh.ownPolicy(v), ofCollection, sh.erasure.Collections[v.Collection], sh.erasure.Default)
}

// The policies of erasure coding that have a name.
const (
	policyInherit = "inherit"
	policyAuto    = "auto"
	policyOff     = "off"
	policyCopies  = "copies"
)

// scheme returns the shards that a volume is expected to get, or zeros if it keeps its copies.
func (sh *shape) scheme(v *repo.Volume) (data, parity int) {
	policy, servers, least := sh.policy(v), len(takers(&sh.Overview)), sh.placement(v).Copies()-1
	switch {
	case policy == "", policy == policyOff, policy == policyCopies:
	case policy != policyAuto:
		_, _ = fmt.Sscanf(policy, "%d+%d", &data, &parity) // the masters refuse a policy that is malformed
	case sh.DataShards > 0 && sh.ParityShards >= least:
		data, parity = sh.DataShards, sh.ParityShards
	default: // the widest scheme that auto may choose
		parity = max(least, 1)
		data = min(servers-parity, 6)
	}
	if data < max(parity, 2) || parity < least || data+parity > servers {
		return 0, 0
	}
	return data, parity
}

// demand compares some volumes with the usable space. That space is for volumes with the cluster's default scheme or replication, so a
// volume that takes more or less space than those counts accordingly.
func (sh *shape) demand(volumes []*repo.Volume) capacity.Demand {
	rawPerByte := func(copies, data, parity int) float64 {
		if data == 0 {
			return float64(copies)
		}
		return float64(data+parity) / float64(data)
	}
	var raw float64
	for _, v := range volumes {
		data, parity := sh.scheme(v)
		if c := v.Column; v.IsColumn() && c.Shards() <= len(takers(&sh.Overview)) && c.Parity >= sh.placement(v).Copies()-1 {
			data, parity = c.Data, c.Parity
		}
		raw += float64(v.Length()-min(v.Garbage, v.Length())) * rawPerByte(sh.placement(v).Copies(), data, parity)
	}
	need := raw / rawPerByte(sh.fresh().Copies(), sh.DataShards, sh.ParityShards)
	return capacity.Demand{NeedBytes: uint64(need), UsableBytes: capacity.Usable(&sh.Overview)}
}

// awaitSpace refuses a point that can't fit. It first waits for more servers, as awaitShape does.
func (s *Source) awaitSpace(ctx context.Context, m masters, sh *shape, left []*repo.Volume) error {
	// A restore that has begun goes on while there is space, because the estimate is least exact when the disks are nearly full.
	begun := len(left) < len(s.Point.Volumes)
	var d capacity.Demand
	err := remote.Persist(ctx, remote.StartTime, func() error {
		if err := persist(ctx, func() error { return sh.read(ctx, m) }); err != nil {
			return err
		}
		if d = sh.demand(left); d.IsHopeless() && !begun {
			return remote.NotYet(fmt.Errorf("the point does not fit into this cluster: %s. Add disks, and repeat the command", d))
		}
		return nil
	})
	if err == nil && d.IsDoubtful() {
		s.warn("the point may not fit into this cluster: %s. The restore goes on while there is space", d)
	}
	return err
}
