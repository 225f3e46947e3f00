package vacuum

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/wire"
	"weed/master/internal/async"
	"weed/master/internal/node"
	"weed/master/internal/term"
	"weed/master/state"
	"weed/topology"
)

const (
	// VacuumRetry is the delay before a failed vacuum is retried automatically.
	VacuumRetry = 10 * time.Minute
	// followRetry is the delay for a volume of which only some copies are compacted. It also applies to a volume that lacked free space,
	// because space may have been freed.
	followRetry = 10 * time.Second
	// indexEntryBytes is what a volume's index file takes for each blob.
	indexEntryBytes = 16
	// holeLossBytes is what a hole leaves of a deleted blob on average: the blocks that it shares with its neighbours.
	holeLossBytes = 4 << 10
	// reportTimeout bounds how long a manual vacuum waits for reports.
	reportTimeout = 3 * time.Second
)

// garbage is a volume that has deleted blobs, or whose copies are not compacted alike.
type garbage struct {
	id        blob.VolumeID
	primary   string
	disk      int             // of the primary
	server    string          // has the copy that the other copies follow
	extent    topology.Extent // of that copy
	lags      bool            // that copy is compacted already, and others are to follow
	others    []string        // the servers of the other copies
	complete  bool            // all members are present and in sync
	short     bool            // the volume has fewer members than copies
	starved   bool            // because the disk of a copy is full
	inPlace   bool            // copies without garbage need not be written again
	keepBytes int64           // see wire.VacuumVolume
	class     string          // see wire.VacuumVolume
	coded     bool            // the volume has shards on record

	sizeBytes, deletedBytes uint64
	copyBytes               uint64 // space for the new log and its index, beside the old files
	holeBytes               uint64 // estimate of the space that holes in the deleted blobs would free
}

// share returns how much of the volume is garbage.
func (g *garbage) share() float64 { return float64(g.deletedBytes) / float64(max(g.sizeBytes, 1)) }

func (g *garbage) servers() []string { return append([]string{g.server}, g.others...) }

// littleGarbageError says that a volume was skipped because it has little garbage.
type littleGarbageError struct{ share, threshold float64 }

func (e *littleGarbageError) Error() string {
	return fmt.Sprintf("%.3g%% of it is garbage, less than the threshold of %.3g%%", 100*e.share, 100*e.threshold)
}

// errAway is why a volume with a missing copy is skipped: a server that returns would have to fetch the whole compacted log.
var errAway = errors.New("a copy of the volume is missing, or does not have everything yet: it is vacuumed when all are there")

// vacuum compacts these volumes among all, and returns when it is done:
//   - volumes whose share of garbage has reached the threshold
//   - volumes whose compaction gives a full disk free space again
//   - volumes with copies that missed a compaction, for example because their server was down
//
// The disks of the primaries work in parallel, each on one volume at a time. The smallest copies come first, because each frees space for
// the next. passed is called, concurrently, for each volume that is skipped or fails.
func (vc *Controller) vacuum(threshold float64, all []garbage, passed func(garbage, error)) {
	urgent := vc.urgent(all)
	type disk struct {
		server string
		number int
	}
	byDisk := map[disk][]garbage{}
	for _, at := range all {
		switch {
		case !at.lags && at.share() < threshold && !urgent[at.id]:
			passed(at, &littleGarbageError{at.share(), threshold})
		case !at.complete, at.short && (at.coded || !at.starved && !urgent[at.id]): // a full disk is worse than a long catch-up
			passed(at, errAway)
		case vc.copier.IsCopying(at.id):
			passed(at, fmt.Errorf("volume %d %w: vacuum it again when the copy is complete", at.id, node.ErrBusy))
		default:
			here := disk{at.primary, at.disk}
			byDisk[here] = append(byDisk[here], at)
		}
	}
	disks := slices.Collect(maps.Values(byDisk))
	async.Each(vc.term.Clock, len(disks), func(i int) {
		slices.SortStableFunc(disks[i], func(a, b garbage) int { return cmp.Compare(a.copyBytes, b.copyBytes) })
		for _, at := range disks[i] {
			done, err := vc.coder.AdmitVacuum(at.id)
			if err == nil {
				err = vc.vacuumIfSpace(at)
				done()
			}
			if err != nil {
				passed(at, err)
			}
		}
	})
}

// garbage returns the volumes of a walk that a vacuum would shrink, or that have lagging copies.
func (vc *Controller) garbage(over term.Walk) (all []garbage) {
	over(func(s topology.ServerStatus) {
		for i := range s.Volumes {
			info := &s.Volumes[i]
			v, ok := vc.term.Machine.Volume(blob.VolumeID(info.ID))
			if !ok || !node.Served(v) || string(v.Primary) != s.Name {
				continue
			}
			if at := vc.garbageOf(v, info); at.deletedBytes > 0 || at.lags {
				all = append(all, at)
			}
		}
	})
	return all
}

// garbageOf looks at the copies of a volume; info is the primary's report.
func (vc *Controller) garbageOf(v *state.Volume, info *wire.VolumeInfo) garbage {
	at := garbage{id: v.ID, primary: string(v.Primary), disk: info.Disk, server: string(v.Primary), extent: topology.ExtentOf(info),
		complete: true, short: len(v.Members) < v.Copies(), sizeBytes: info.SizeBytes, deletedBytes: min(info.DeletedByteCount, info.SizeBytes)}
	at.starved = at.short && vc.copier.IsStarved(v)
	for _, m := range v.Members {
		if m == v.Primary {
			continue
		}
		p := vc.term.Tree.Presence(v.ID, string(m))
		at.complete = at.complete && p.Holds && p.InSync
		if p.Holds && p.Extent.SameFile(topology.ExtentOf(info)) { // a copy on a full disk counts its expired blobs before the primary does
			at.deletedBytes = max(at.deletedBytes, min(p.DeletedBytes, at.sizeBytes))
		}
		if at.lags = at.lags || p.Holds && !p.Extent.SameFile(at.extent); p.Holds && compactedLater(p.Extent, at.extent) {
			at.server, at.extent = string(m), p.Extent
		}
	}
	at.copyBytes = at.sizeBytes - at.deletedBytes + indexEntryBytes*info.FileCount
	at.holeBytes = at.deletedBytes - min(at.deletedBytes, holeLossBytes*info.DeleteCount)
	if at.coded = v.Coding().Code.ID != 0; at.coded {
		at.holeBytes = 0
	}
	for _, m := range v.Members {
		if string(m) != at.server {
			at.others = append(at.others, string(m))
		}
	}
	return at
}

// compactedLater reports whether copy a was compacted after copy b. The committed part of a log only grows.
func compactedLater(a, b topology.Extent) bool {
	return a.Floor > b.Floor || a.Floor == b.Floor && a.Revision > b.Revision
}

// vacuumVolume compacts all copies of a volume in the same way, and waits for their reports. The primary plans the compaction, but compacts
// its own copy last. Until then the other copies can be repaired from the primary.
func (vc *Controller) vacuumVolume(at garbage) error {
	order := wire.VacuumVolume{ID: uint32(at.id), Revision: at.extent.Revision, InPlace: at.inPlace, KeepBytes: at.keepBytes, Class: at.class}
	var done wire.Origin
	follow := wire.VacuumVolume{ID: uint32(at.id), Follow: &done, Class: at.class}
	switch {
	case at.lags:
		var first wire.VacuumStatus
		if err := vc.term.Client.GetJSON(vc.term.Ctx, vc.term.AddressOf(state.ServerID(at.server)), fmt.Sprintf("%s?volumeId=%d", wire.PathVolumeVacuum, at.id), &first); err != nil {
			return err
		}
		done = first.Origin
	case len(at.others) == 0:
		first, err := vc.compact(at, at.server, order)
		if err != nil {
			return err
		}
		done = first.Origin
	default:
		order.Survey = true
		first, err := vc.compact(at, at.server, order)
		if err == nil && first.Planned == nil {
			err = errors.New("the copy was compacted just now")
		}
		if err != nil {
			return err
		}
		done, follow.Records = *first.Planned, first.Records
	}
	failures := make([]error, len(at.others))
	async.Each(vc.term.Clock, len(at.others), func(i int) {
		if _, err := vc.compact(at, at.others[i], follow); err != nil {
			failures[i] = fmt.Errorf("on %s: %w", at.others[i], err)
		}
	})
	err := errors.Join(failures...)
	if err == nil && order.Survey {
		_, err = vc.compact(at, at.server, follow)
	}
	if err != nil {
		return err
	}
	if at.share() >= vc.term.Cfg.GarbageThreshold {
		vc.term.Meters.Vacuum.Add(vc.term.Now(), at.sizeBytes)
	}
	vc.awaitReports(at, topology.Extent{Floor: done.Floor, Revision: done.Revision})
	vc.term.Log.Info("volume vacuumed", "volume", uint32(at.id), "server", vc.term.AddressOf(state.ServerID(at.server)), "others", at.others, "revision", done.Revision)
	return nil
}

// compact repeats the command to compact until the compaction is done or has failed.
func (vc *Controller) compact(at garbage, server string, order wire.VacuumVolume) (status wire.VacuumStatus, err error) {
	meter := &vc.term.Meters.Vacuum
	if at.inPlace && at.share() < vc.term.Cfg.GarbageThreshold { // the first step of an encoding
		meter = &vc.term.Meters.Encoding
	}
	for vc.term.Ctx.Err() == nil {
		meter.Add(vc.term.Now(), 0)
		status = wire.VacuumStatus{}
		err := vc.term.Order(server, wire.PathVolumeVacuum, order, &status)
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
	return status, vc.term.Ctx.Err()
}

// awaitReports waits for the heartbeats that report a compaction, for one heartbeat interval at most.
func (vc *Controller) awaitReports(at garbage, done topology.Extent) {
	end := vc.term.Clock.Now().Add(vc.term.Cfg.Pulse)
	told := func(server string) bool {
		p := vc.term.Tree.Presence(at.id, server)
		return !p.Holds || p.Extent.SameFile(done)
	}
	for {
		heard := vc.term.News.Wait()
		if told(at.server) && !slices.ContainsFunc(at.others, func(s string) bool { return !told(s) }) {
			return
		}
		if vc.term.Clock.Wait(vc.term.Ctx, end, heard) != async.Signaled {
			return
		}
	}
}

// vacuumByItself vacuums at the configured threshold until the term ends.
func (vc *Controller) vacuumByItself() {
	type refusal struct {
		reason string
		until  time.Time
		lags   bool
	}
	refused := map[blob.VolumeID]refusal{}
	vc.term.EveryPulse(nil, func() {
		if vc.term.Warming() {
			return
		}
		now := vc.term.Now()
		due := slices.DeleteFunc(vc.garbage(vc.term.Among(vc.term.Tree.Wasteful())), func(at garbage) bool {
			r := refused[at.id]
			return at.coded || r.until.After(now) && (!at.lags || r.lags)
		})
		var mu sync.Mutex // guards refusals
		refusals := map[blob.VolumeID]refusal{}
		vc.vacuum(vc.term.Cfg.GarbageThreshold, due, func(at garbage, err error) {
			reason, retry := err.Error(), VacuumRetry
			little, noSpace := new(littleGarbageError), new(noSpaceError)
			switch {
			case errors.As(err, &little), errors.Is(err, ErrLater):
				return // the volume is checked again in the next interval
			case errors.As(err, &noSpace):
				reason, retry = noSpace.place(), followRetry // the figures change all the time
			case at.short && errors.Is(err, node.ErrBusy):
				retry = 0 // the copy may turn out to be starved in the next interval
			case at.lags, at.short, errors.Is(err, errAway), errors.Is(err, node.ErrBusy): // a full disk must not wait long after the copy is back
				retry = followRetry
			}
			mu.Lock()
			defer mu.Unlock()
			if refused[at.id].reason != reason && vc.term.Ctx.Err() == nil {
				vc.term.Log.Warn("a volume can't be vacuumed", "volume", uint32(at.id), "server", vc.term.AddressOf(state.ServerID(at.server)), "err", err)
			}
			refusals[at.id] = refusal{reason, now.Add(retry), at.lags}
		})
		maps.Copy(refused, refusals)
	})
}
