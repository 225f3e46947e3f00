package vacuum

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sync"

	"weed/internal/blob"
	"weed/internal/wire"
	"weed/master/internal/async"
	"weed/master/internal/compaction"
	"weed/master/internal/node"
	"weed/master/internal/redundancy"
	"weed/master/internal/term"
	"weed/master/state"
	"weed/topology"
)

// Now vacuums the volume id, or all volumes if id is 0. It returns the skipped volumes that have garbage, or may have some.
// If a single volume fails, it returns the error.
func (vc *Controller) Now(threshold float64, id blob.VolumeID) ([]SkippedVolume, error) {
	vc.term.AwaitServers()
	volumes, servers := term.Walk(vc.term.Tree.Walk), term.Walk(vc.term.Tree.WalkServers)
	if id != 0 {
		volumes = vc.term.Among([]blob.VolumeID{id})
		servers = volumes
	}
	vc.askForReports(servers, id)
	var refused error // set only if id is not 0
	var mu sync.Mutex // guards skipped
	skipped := vc.unreported(id)
	if id != 0 && len(skipped) > 0 {
		return nil, fmt.Errorf("%w: volume %d is not vacuumed: %w", node.ErrRefused, id, errUnreported)
	}
	vc.vacuum(threshold, vc.garbage(volumes, id), func(at compaction.Volume, err error) {
		mu.Lock()
		defer mu.Unlock()
		skipped = append(skipped, skippedOf(at, err))
		if little := new(littleGarbageError); errors.As(err, &little) || errors.Is(err, redundancy.ErrLater) {
			return
		}
		vc.term.Log.Warn("a volume was not vacuumed", "volume", uint32(at.ID), "server", vc.term.AddressOf(state.ServerID(at.Server)), "err", err)
		if id != 0 {
			refused = fmt.Errorf("%w: volume %d is not vacuumed: %w", node.ErrRefused, id, err)
		}
	})
	if refused != nil {
		return nil, refused
	}
	slices.SortFunc(skipped, func(a, b SkippedVolume) int { return cmp.Compare(a.VolumeID, b.VolumeID) })
	return skipped, nil
}

// errUnreported is why a volume is skipped whose garbage is unknown.
var errUnreported = fmt.Errorf("%w, or has lost its copy: vacuum the volume again when volume.list shows all its copies", node.ErrNoPrimary)

// unreported returns the volumes whose primaries do not report them: the volume id, or any volume if id is 0. A walk of the reports misses them.
func (vc *Controller) unreported(id blob.VolumeID) []SkippedVolume {
	skipped, view := []SkippedVolume{}, vc.term.Machine.View()
	for v := range view.VolumesFrom(id) {
		if id != 0 && v.ID != id {
			break
		}
		if p := vc.term.Tree.Presence(v.ID, string(v.Primary)); node.Served(v) && (!p.Heard || !p.Holds) {
			skipped = append(skipped, SkippedVolume{VolumeID: v.ID, Reason: errUnreported.Error()})
		}
	}
	return skipped
}

// SkippedVolume is a volume that a vacuum has skipped.
type SkippedVolume struct {
	VolumeID blob.VolumeID
	Reason   string
	// Set if a disk lacks space for the new log: the bytes needed and available, and the disk.
	NeedBytes, RoomBytes uint64 `json:",omitempty"`
	Server, Directory    string `json:",omitempty"`
}

func skippedOf(at compaction.Volume, err error) SkippedVolume {
	s := SkippedVolume{VolumeID: at.ID, Reason: err.Error()}
	if noSpace := new(compaction.NoSpaceError); errors.As(err, &noSpace) {
		s.NeedBytes, s.RoomBytes, s.Server, s.Directory = noSpace.NeedBytes, noSpace.Disk.CopyBytes, noSpace.Server, noSpace.Disk.Dir
	}
	return s
}

// askForReports asks some servers for a heartbeat now, because the operator may want to reclaim blobs that were deleted a moment ago, or that
// have expired. If a
// server does not respond, its last report is used.
func (vc *Controller) askForReports(over term.Walk, id blob.VolumeID) {
	var servers []string
	over(func(s topology.ServerStatus) { servers = append(servers, s.Name) })
	async.Each(vc.term.Clock, len(servers), func(i int) { vc.countExpired(servers[i], id) })
	ctx, cancel := vc.term.Clock.WithTimeout(vc.term.Ctx, "", reportTimeout)
	defer cancel()
	async.Each(vc.term.Clock, len(servers), func(i int) {
		if err := vc.term.Tell(ctx, servers[i], wire.PathVolumeReport, struct{}{}, nil); err != nil {
			vc.term.Log.Info("a volume server does not report", "server", vc.term.AddressOf(state.ServerID(servers[i])), "err", err)
		}
	})
}

// countExpired returns when a server has counted the expired blobs of the volume id, or of all its volumes if id is 0. An error ends the wait:
// the server is too old to count, or it will not report either.
func (vc *Controller) countExpired(server string, id blob.VolumeID) {
	for order := (wire.CountExpired{ID: uint32(id), Running: true}); order.Running; {
		var next wire.CountExpired
		ctx, cancel := vc.term.Clock.WithTimeout(vc.term.Ctx, "", reportTimeout)
		err := vc.term.Tell(ctx, server, wire.PathVolumeExpired, order, &next)
		if cancel(); err != nil {
			return
		}
		order = next
	}
}
