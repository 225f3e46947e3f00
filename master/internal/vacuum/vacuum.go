package vacuum

import (
	"cmp"
	"context"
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
	// VacuumRetry is when a volume that could not be vacuumed is tried again without being asked.
	VacuumRetry = 10 * time.Minute
	// followRetry is the same for a volume of which only some copies are compacted. A volume that lacked free space is also
	// retried then: space may have been freed.
	followRetry = 10 * time.Second
	// indexEntryBytes is what a volume's index file takes for each blob.
	indexEntryBytes = 16
	// holeLossBytes is what a hole leaves of a deleted blob on average: the blocks that it shares with its neighbours.
	holeLossBytes = 4 << 10
	// reportTimeout bounds how long a vacuum that is asked for waits for reports.
	reportTimeout = 3 * time.Second
)

// garbage is a volume of which something was deleted, or whose copies are not compacted alike.
type garbage struct {
	id       blob.VolumeID
	primary  string
	server   string          // by whose copy the others go
	extent   topology.Extent // of that copy
	lags     bool            // that copy is compacted already, and others are to follow
	others   []string        // the servers of the other copies
	complete bool            // all copies are there and have everything

	sizeBytes, deletedBytes uint64
	copyBytes               uint64 // what the new log and its index take beside the old ones
	holeBytes               uint64 // about what holes in the deleted blobs would free
}

// share returns how much of the volume is garbage.
func (g *garbage) share() float64 { return float64(g.deletedBytes) / float64(max(g.sizeBytes, 1)) }

func (g *garbage) servers() []string { return append([]string{g.server}, g.others...) }

// littleGarbageError says that a volume was left alone because little of it is garbage.
type littleGarbageError struct{ share, threshold float64 }

func (e *littleGarbageError) Error() string {
	return fmt.Sprintf("%.3g%% of it is garbage, less than the threshold of %.3g%%", 100*e.share, 100*e.threshold)
}

// errAway is why a volume is passed over: a server that comes back would have to be brought all of a compacted log.
var errAway = errors.New("a copy of the volume is missing, or does not have everything yet: it is vacuumed when all are there")

// vacuum has those of some volumes compacted of which so large a share is deleted, and those that give a full disk free
// space again: those that one server leads one after the other, servers at the same time. The smallest copies come first, as
// each gives free space for the next. Where the copies are not compacted alike, as after a server was away in the middle of
// it, those that lag behind follow. It returns when that is done. passed is called, concurrently, for volumes with garbage
// that are passed over.
func (vc *Controller) vacuum(threshold float64, all []garbage, passed func(garbage, error)) {
	urgent := vc.urgent(all)
	var servers [][]garbage
	for i, at := range all {
		if i == 0 || all[i-1].primary != at.primary {
			servers = append(servers, nil)
		}
		here := &servers[len(servers)-1]
		switch {
		case !at.lags && at.share() < threshold && !urgent[at.id]:
			passed(at, &littleGarbageError{at.share(), threshold})
		case !at.complete:
			passed(at, errAway)
		case vc.copier.IsCopying(at.id):
			passed(at, fmt.Errorf("volume %d %w", at.id, node.ErrBusy))
		default:
			*here = append(*here, at)
		}
	}
	async.Each(len(servers), func(i int) {
		slices.SortStableFunc(servers[i], func(a, b garbage) int { return cmp.Compare(a.copyBytes, b.copyBytes) })
		for _, at := range servers[i] {
			if err := vc.vacuumIfSpace(at); err != nil {
				passed(at, err)
			}
		}
	})
}

// garbage returns the volumes of a walk that a vacuum would make smaller, or that have copies which lag,
// ordered by the servers that lead them.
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
	at := garbage{id: v.ID, primary: string(v.Primary), server: string(v.Primary), extent: topology.ExtentOf(info),
		complete: len(v.Members) >= v.Copies(), sizeBytes: info.SizeBytes, deletedBytes: min(info.DeletedByteCount, info.SizeBytes)}
	at.copyBytes = at.sizeBytes - at.deletedBytes + indexEntryBytes*info.FileCount
	at.holeBytes = at.deletedBytes - min(at.deletedBytes, holeLossBytes*info.DeleteCount)
	for _, m := range v.Members {
		if m == v.Primary {
			continue
		}
		p := vc.term.Tree.Presence(v.ID, string(m))
		at.complete = at.complete && p.Holds && p.InSync
		if at.lags = at.lags || p.Holds && !p.Extent.SameFile(at.extent); p.Holds && compactedLater(p.Extent, at.extent) {
			at.server, at.extent = string(m), p.Extent
		}
	}
	for _, m := range v.Members {
		if string(m) != at.server {
			at.others = append(at.others, string(m))
		}
	}
	return at
}

// compactedLater reports whether a copy was compacted after another one: what is committed only grows.
func compactedLater(a, b topology.Extent) bool {
	return a.Floor > b.Floor || a.Floor == b.Floor && a.Revision > b.Revision
}

// vacuumVolume has the copies of a volume compacted in the same way, and waits for the reports of it. The primary's comes
// last, but for the question what will come out: until then the others have it to be repaired from.
func (vc *Controller) vacuumVolume(at garbage) error {
	order := wire.VacuumVolume{ID: uint32(at.id), Revision: at.extent.Revision}
	var done wire.Origin
	switch {
	case at.lags:
		var first wire.VacuumStatus
		if err := vc.term.Client.GetJSON(vc.term.Ctx, vc.term.AddressOf(state.ServerID(at.server)), fmt.Sprintf("%s?volumeId=%d", wire.PathVolumeVacuum, at.id), &first); err != nil {
			return err
		}
		done = first.Origin
	case len(at.others) == 0:
		first, err := vc.compact(at.server, order)
		if err != nil {
			return err
		}
		done = first.Origin
	default:
		order.Survey = true
		first, err := vc.compact(at.server, order)
		if err == nil && first.Planned == nil {
			err = errors.New("the copy was compacted just now")
		}
		if err != nil {
			return err
		}
		done = *first.Planned
	}
	follow := wire.VacuumVolume{ID: uint32(at.id), Follow: &done}
	failures := make([]error, len(at.others))
	async.Each(len(at.others), func(i int) {
		if _, err := vc.compact(at.others[i], follow); err != nil {
			failures[i] = fmt.Errorf("on %s: %w", at.others[i], err)
		}
	})
	err := errors.Join(failures...)
	if err == nil && order.Survey {
		_, err = vc.compact(at.server, follow)
	}
	if err != nil {
		return err
	}
	vc.awaitReports(at, topology.Extent{Floor: done.Floor, Revision: done.Revision})
	vc.term.Log.Info("volume vacuumed", "volume", uint32(at.id), "server", vc.term.AddressOf(state.ServerID(at.server)), "others", at.others, "revision", done.Revision)
	return nil
}

// compact orders a compaction until it is done, or has failed.
func (vc *Controller) compact(server string, order wire.VacuumVolume) (status wire.VacuumStatus, err error) {
	for vc.term.Ctx.Err() == nil {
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

// awaitReports waits for the heartbeats that report a compaction; a pulse is the longest that these can take.
func (vc *Controller) awaitReports(at garbage, done topology.Extent) {
	ctx, cancel := context.WithTimeout(vc.term.Ctx, vc.term.Cfg.Pulse)
	defer cancel()
	told := func(server string) bool {
		p := vc.term.Tree.Presence(at.id, server)
		return !p.Holds || p.Extent.SameFile(done)
	}
	for {
		heard := vc.term.News.Wait()
		if told(at.server) && !slices.ContainsFunc(at.others, func(s string) bool { return !told(s) }) {
			return
		}
		select {
		case <-heard:
		case <-ctx.Done():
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
			return r.until.After(now) && (!at.lags || r.lags)
		})
		var mu sync.Mutex // guards refusals
		refusals := map[blob.VolumeID]refusal{}
		vc.vacuum(vc.term.Cfg.GarbageThreshold, due, func(at garbage, err error) {
			reason, retry := err.Error(), VacuumRetry
			little, noSpace := new(littleGarbageError), new(noSpaceError)
			switch {
			case errors.As(err, &little):
				return // it is looked at again at the next pulse
			case errors.As(err, &noSpace):
				reason, retry = noSpace.place(), followRetry // the figures change all the time
			case at.lags, errors.Is(err, errAway): // a full disk must not wait long after the copy is back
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
