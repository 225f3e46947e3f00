package master

import (
	"cmp"
	"time"

	"github.com/valyala/fasthttp"

	"weed/internal/httpx"
	"weed/internal/wire"
	"weed/topology"
)

// serveOverview answers wire.PathOverview.
func (t *term) serveOverview(ctx *fasthttp.RequestCtx) {
	o := wire.Overview{Collections: map[string]wire.Usage{}, Awaits: t.whatIsAwaited(), GarbageThreshold: t.cfg.GarbageThreshold}
	counted := map[uint32]bool{}
	t.tree.Walk(func(s topology.ServerStatus) {
		server := wire.ServerOverview{Role: wire.RoleVolume, Address: s.URL, DataCenter: s.DataCenter, Rack: s.Rack, FreeSlots: s.Free,
			Disks: s.Disks, Draining: t.tree.Draining(s.Name)}
		for i := range s.Volumes {
			v := &s.Volumes[i]
			if server.Add(v); float64(v.DeletedByteCount) >= o.GarbageThreshold*float64(v.SizeBytes) {
				o.DueBytes += v.DeletedByteCount
			}
			if sum := o.Collections[v.Collection]; !counted[v.ID] {
				sum.Add(v)
				o.Collections[v.Collection], counted[v.ID] = sum, true
			}
		}
		o.Servers = append(o.Servers, server)
	})
	for _, s := range t.down() {
		o.Servers = append(o.Servers, wire.ServerOverview{Role: wire.RoleVolume, Address: s.URL, DataCenter: s.DataCenter, Rack: s.Rack,
			DownSince: s.DownSinceSecond, Usage: wire.Usage{Volumes: uint64(s.Volumes)}})
	}
	t.fronts.dropListed(o.Servers)
	o.Servers = append(o.Servers, t.fronts.list(t.deps.Now(), t.cfg.Pulse)...)
	for _, c := range *cmp.Or(t.complaints.now.Load(), new([]complaint)) {
		trouble := wire.Trouble{Reason: c.Reason, Volumes: c.Volumes, Outlook: t.outlook(c.First[0]),
			Since: t.deps.Now().Add(-time.Duration(c.pulses) * t.cfg.Pulse).Unix()}
		for _, id := range c.First {
			trouble.First = append(trouble.First, uint32(id))
		}
		o.Troubles = append(o.Troubles, trouble)
	}
	for _, c := range t.copies.all() {
		o.Copyings = append(o.Copyings, wire.Copying{Volume: uint32(c.id), Doing: c.progress().Doing})
	}
	httpx.JSON(ctx, fasthttp.StatusOK, &o)
}
