package vacuum

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"weed/internal/blob"
	"weed/internal/wire"
	"weed/master/internal/async"
	"weed/master/internal/node"
	"weed/master/internal/term"
	"weed/master/state"
	"weed/topology"
)

// Now vacuums all volumes, or one for an id other than 0. It returns the volumes with garbage that it has passed over, and for
// a named volume an error if that has failed.
func (vc *Controller) Now(threshold float64, id blob.VolumeID) ([]SkippedVolume, error) {
	vc.term.AwaitServers()
	volumes, servers := term.Walk(vc.term.Tree.Walk), term.Walk(vc.term.Tree.WalkServers)
	if id != 0 {
		volumes = vc.term.Among([]blob.VolumeID{id})
		servers = volumes
	}
	vc.askForReports(servers)
	var refused error // of the volume that is named
	var mu sync.Mutex // guards skipped
	skipped := []SkippedVolume{}
	vc.vacuum(threshold, vc.garbage(volumes), func(at garbage, err error) {
		mu.Lock()
		defer mu.Unlock()
		skipped = append(skipped, skippedOf(at, err))
		if little := new(littleGarbageError); errors.As(err, &little) {
			return
		}
		vc.term.Log.Warn("a volume was not vacuumed", "volume", uint32(at.id), "server", vc.term.AddressOf(state.ServerID(at.server)), "err", err)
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

// SkippedVolume is one with garbage that a vacuum has passed over.
type SkippedVolume struct {
	VolumeID blob.VolumeID
	Reason   string
	// Where there is no free space for the copy: how much it takes, and where.
	NeedBytes, RoomBytes uint64 `json:",omitempty"`
	Server, Directory    string `json:",omitempty"`
}

func skippedOf(at garbage, err error) SkippedVolume {
	s := SkippedVolume{VolumeID: at.id, Reason: err.Error()}
	if room := new(noSpaceError); errors.As(err, &room) {
		s.NeedBytes, s.RoomBytes, s.Server, s.Directory = room.needBytes, room.disk.CopyBytes, room.server, room.disk.Dir
	}
	return s
}

// askForReports has some servers tell what they hold now: what was deleted a
// moment ago may be what somebody wants to be rid of. One that does not answer is known by what it told before.
func (vc *Controller) askForReports(over term.Walk) {
	var servers []string
	over(func(s topology.ServerStatus) { servers = append(servers, s.Name) })
	ctx, cancel := context.WithTimeout(vc.term.Ctx, reportTimeout)
	defer cancel()
	async.Each(len(servers), func(i int) {
		if err := vc.term.Tell(ctx, servers[i], wire.PathVolumeReport, struct{}{}, nil); err != nil {
			vc.term.Log.Info("a volume server does not report", "server", vc.term.AddressOf(state.ServerID(servers[i])), "err", err)
		}
	})
}
