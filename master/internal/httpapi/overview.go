package httpapi

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/valyala/fasthttp"

	"weed/internal/cluster/problems"
	"weed/internal/http/httpx"
	"weed/internal/wire"
	"weed/master/state"
)

// serveOverview answers wire.PathOverview.
func (h statusRoutes) serveOverview(ctx *fasthttp.RequestCtx) {
	httpx.JSON(ctx, fasthttp.StatusOK, h.overview())
}

func (h statusRoutes) overview() *wire.Overview {
	o := wire.Overview{Collections: map[string]wire.Usage{}, Awaits: h.Recovery.WhatIsAwaited(), GarbageThreshold: h.Term.Cfg.GarbageThreshold}
	changes := h.Redundancy.Changes(func(*state.Volume) bool { return true })
	o.DefaultReplication, o.Changing = h.Term.DefaultPlacement().String(), changes.Left
	if len(changes.Stuck) > 0 {
		o.ChangeStuck = fmt.Sprintf("volume %d waits: %s", changes.Stuck[0].VolumeID, changes.Stuck[0].Reason)
	}
	outlooks := h.Redundancy.Summary()
	o.Settling, o.Orphans = len(outlooks.Degraded) > 0 || outlooks.Unchecked || h.Health.AnyDegraded(), outlooks.Unproven
	o.Leftovers = h.Redundancy.Leftovers()
	stores := h.Stores.Status()
	o.StripesAwaitUpgrade = h.Redundancy.Openings.AwaitUpgrade(stores.Stores)
	o.StoreWarnings, o.Backup = stores.Warnings, h.api.node.Backups.Status()
	o.Clock = h.Term.Clocks.Status(h.Term.Now())
	o.StateDisks = h.Registry.StateDisks.List(h.Term.Now(), h.Term.Cfg.Pulse)
	o.Metadata = h.Registry.Metadata.List(h.Term.Now(), h.Term.Cfg.Pulse)
	o.Outgrown = h.Registry.StateDisks.Outgrown(h.Term.Now(), h.Term.Cfg.Pulse)
	o.Unplaced, o.OwnUnplaced = h.Allocate.WhyUnplaced(h.Term.DefaultPlacement()), h.ownUnplaced()
	o.Unreached, o.Failures = h.Allocate.Unreached(), h.Registry.Failures.List(h.Term.Now())
	o.Exposed, o.VolumeSizeLimitBytes = h.isExposed(), h.api.node.Cfg.VolumeSizeLimitBytes
	vacuumBytes := h.addUsage(&o)
	session(h).markSeats(o.Servers)
	o.Work = h.work(&outlooks, o.Servers, vacuumBytes)
	for _, s := range h.Registry.Down() {
		o.Servers = append(o.Servers, wire.ServerOverview{Role: wire.RoleVolume, Address: s.URL, DataCenter: s.DataCenter, Rack: s.Rack,
			Machine: s.Machine, DownSince: s.DownSinceSecond, Slow: s.Slow, Usage: wire.Usage{Volumes: uint64(s.Volumes)}})
	}
	h.Registry.Fronts.DropListed(o.Servers)
	o.Servers = append(o.Servers, h.Registry.WithoutData()...)
	o.LostGateway, o.Hosts = h.Registry.Fronts.LostGateway(h.Term.Now(), h.Term.Cfg.Pulse), h.Registry.Hosts.List(h.Term.Now(), h.Term.Cfg.Pulse)
	for _, c := range h.Health.Current() {
		trouble := wire.Trouble{Diagnosis: c.Diagnosis, Volumes: c.Volumes, Outlook: h.Redundancy.Doing(c.First[0]),
			Since: h.Term.Now().Add(-time.Duration(c.Pulses) * h.Term.Cfg.Pulse).Unix()}
		for _, id := range c.First {
			trouble.First = append(trouble.First, uint32(id))
		}
		o.Troubles = append(o.Troubles, trouble)
	}
	for _, c := range outlooks.Transfers {
		o.Copyings = append(o.Copyings, wire.Copying{Volume: uint32(c.VolumeID), Doing: c.Doing, To: c.To})
	}
	o.Survive, o.Unstriped = h.Survive.Status(), h.Redundancy.Openings.Fallback()
	o.ReportsProved, o.OwnReadable = h.api.cfg.Guard.Closed(), ownReadable(&o, h.api.cfg.OwnDirs)
	return &o
}

// ownReadable returns the directories that a report calls readable by all users.
func ownReadable(o *wire.Overview, dirs []string) (readable []string) {
	for _, s := range problems.Servers(o) {
		for i := range s.Disks {
			if path := s.Disks[i].ReadablePath; path != "" && slices.Contains(dirs, path) && !slices.Contains(readable, path) {
				readable = append(readable, path)
			}
		}
	}
	return readable
}

func (h statusRoutes) ownUnplaced() (all []wire.OwnUnplaced) {
	defaults := h.Stores.Defaults()
	delete(defaults, h.Term.DefaultPlacement())
	for placement, server := range defaults {
		if reason := h.Allocate.WhyUnplaced(placement); reason != "" {
			all = append(all, wire.OwnUnplaced{Server: server, Replication: placement.String(), Reason: reason})
		}
	}
	slices.SortFunc(all, func(a, b wire.OwnUnplaced) int { return cmp.Compare(a.Replication, b.Replication) })
	return all
}
