// Package compaction tells the servers of a volume to compact all copies in the same way, if their disks have the space.
package compaction

import (
	"errors"
	"fmt"
	"slices"

	"weed/client"
	"weed/internal/cluster/space"
	"weed/internal/wire"
	"weed/master/internal/async"
	"weed/master/internal/node"
	"weed/master/internal/term"
	"weed/master/state"
	"weed/topology"
)

// ForCoding compacts all copies of a volume, however little garbage they have. If some copies have missed a compaction, they only follow
// the others. Copies with up to keepBytes of garbage are only checked. class is the field of wire.VacuumVolume.
func ForCoding(t *term.Term, v *state.Volume, class string, keepBytes int64) error {
	info, ok := t.Tree.Report(v.ID, string(v.Primary))
	if !ok {
		return node.ErrNoPrimary
	}
	at := Of(t, v, &info)
	if !at.Complete {
		return ErrAway
	}
	at.InPlace, at.KeepBytes, at.Class = true, keepBytes, class
	return Run(t, at)
}

// Run vacuums a volume if its new log fits, if necessary after punching holes in the old log. Only the servers know how much the
// holes really free. So if a vacuum that relied on holes fails, the error is a *NoSpaceError too.
func Run(t *term.Term, at Volume) error {
	keepsFiles := at.InPlace && !at.Coded && int64(at.DeletedBytes) <= at.KeepBytes
	if err := spaceFor(t, at, at.HoleBytes); err != nil && !keepsFiles {
		return err
	}
	if err := vacuumVolume(t, at); err != nil {
		return errors.Join(spaceFor(t, at, 0), err)
	}
	return nil
}

// NoSpaceError says that a disk can't take what a vacuum writes beside the old log.
type NoSpaceError struct {
	Server    string
	Disk      wire.Disk
	NeedBytes uint64
}

func (e *NoSpaceError) Error() string {
	return fmt.Sprintf("%s: its copy needs %s there, and %s are available: free some space", e.Place(), node.Megabytes(e.NeedBytes), node.Megabytes(e.Disk.CopyBytes))
}

// Place is the error without its figures.
func (e *NoSpaceError) Place() string {
	return fmt.Sprintf("not enough space on %s in %s", e.Server, e.Disk.Dir)
}

// spaceFor returns a *NoSpaceError unless each copy of a volume can be compacted on its disk, according to the servers' reports. All copies
// are checked before the first compaction begins. Otherwise some copies would be compacted and others not.
func spaceFor(t *term.Term, at Volume, holeBytes uint64) error {
	for _, server := range at.Servers() {
		p := t.Tree.Presence(at.ID, server)
		if at.Lags && p.Extent.SameFile(at.Extent) {
			continue // this copy is compacted already. If it was coded, that has used up the reserve of its disk
		}
		if p.Disk == nil {
			continue
		}
		free, need := space.Free{Work: space.WorkOf(p.Disk)}, int64(at.CopyBytes)
		if !at.InPlace { // other vacuums do not count, because a disk compacts one volume at a time
			free = free.With(space.Claim{Takes: t.Ledger.Writing(server, space.Copying, space.Coding)})
		}
		if p.Disk.Punches {
			need -= int64(holeBytes)
		}
		if !free.Passes(need) {
			disk := *p.Disk
			disk.CopyBytes = uint64(max(free.Work, 0))
			return &NoSpaceError{Server: t.AddressOf(state.ServerID(server)), Disk: disk, NeedBytes: at.CopyBytes}
		}
	}
	return nil
}

// vacuumVolume compacts all copies of a volume in the same way, and waits for their reports. The primary plans the compaction, but compacts
// its own copy last. Until then the other copies can be repaired from the primary.
func vacuumVolume(t *term.Term, at Volume) error {
	order := wire.VacuumVolume{ID: uint32(at.ID), Revision: at.Extent.Revision, InPlace: at.InPlace, KeepBytes: at.KeepBytes, Class: at.Class}
	var done wire.Origin
	follow := wire.VacuumVolume{ID: uint32(at.ID), Follow: &done, Class: at.Class}
	switch {
	case at.Lags:
		var first wire.VacuumStatus
		if err := t.Probes.GetJSON(t.Ctx, t.AddressOf(state.ServerID(at.Server)), fmt.Sprintf("%s?volumeId=%d", wire.PathVolumeVacuum, at.ID), &first); err != nil {
			return err
		}
		done = first.Origin
	case len(at.Others) == 0:
		first, err := compact(t, at, at.Server, order)
		if err != nil {
			return err
		}
		done = first.Origin
	default:
		order.Survey = true
		first, err := compact(t, at, at.Server, order)
		if err == nil && first.Planned == nil {
			err = errors.New("the copy was compacted just now")
		}
		if err != nil {
			return err
		}
		done, follow.Records = *first.Planned, first.Records
	}
	failures := make([]error, len(at.Others))
	async.Each(t.Clock, len(at.Others), func(i int) {
		if _, err := compact(t, at, at.Others[i], follow); err != nil {
			failures[i] = fmt.Errorf("on %s: %w", at.Others[i], err)
		}
	})
	err := errors.Join(failures...)
	if err == nil && order.Survey {
		_, err = compact(t, at, at.Server, follow)
	}
	if err != nil {
		return err
	}
	if at.Share() >= t.Cfg.GarbageThreshold {
		t.Meters[wire.WorkVacuum].Add(t.Now(), at.SizeBytes)
	}
	awaitReports(t, at, topology.Extent{Floor: done.Floor, Revision: done.Revision})
	t.Log.Info("volume vacuumed", "volume", uint32(at.ID), "server", t.AddressOf(state.ServerID(at.Server)), "others", at.Others, "revision", done.Revision)
	return nil
}

// compact repeats the command to compact until the compaction is done or has failed.
func compact(t *term.Term, at Volume, server string, order wire.VacuumVolume) (status wire.VacuumStatus, err error) {
	meter := t.Meters[wire.WorkVacuum]
	if at.InPlace && at.Share() < t.Cfg.GarbageThreshold { // the first step of an encoding
		meter = t.Meters[wire.WorkEncoding]
	}
	for t.Ctx.Err() == nil {
		meter.Add(t.Now(), 0)
		status = wire.VacuumStatus{}
		err := t.Order(server, wire.PathVolumeVacuum, order, &status)
		var refused *client.StatusError
		switch {
		case errors.As(err, &refused):
			return status, errors.New(refused.Message)
		case err != nil:
			return status, err
		case status.Error != "":
			return status, errors.New(status.Error)
		case !status.Running:
			return status, nil
		}
	}
	return status, t.Ctx.Err()
}

// awaitReports waits for the heartbeats that report a compaction, for one heartbeat interval at most.
func awaitReports(t *term.Term, at Volume, done topology.Extent) {
	end := t.Clock.Now().Add(t.Cfg.Pulse)
	told := func(server string) bool {
		p := t.Tree.Presence(at.ID, server)
		return !p.Holds || p.Extent.SameFile(done)
	}
	for {
		heard := t.News.Wait()
		if told(at.Server) && !slices.ContainsFunc(at.Others, func(s string) bool { return !told(s) }) {
			return
		}
		if t.Clock.Wait(t.Ctx, end, heard) != async.Signaled {
			return
		}
	}
}
