package master

import (
	"cmp"
	"encoding/json"
	"maps"
	"net"
	"slices"
	"sync"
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

const (
	maxFronts = 4096
	// frontMemory is for how long one that has died is shown. It holds no blobs, and may have been replaced.
	frontMemory = time.Hour
)

// fronts are the filers and gateways, with when each was last heard of.
type fronts struct {
	mu    sync.Mutex
	heard map[wire.Front]time.Time
}

func (f *fronts) note(front wire.Front, now time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.heard == nil {
		f.heard = map[wire.Front]time.Time{}
	}
	key := wire.Front{Role: front.Role, Address: front.Address}
	if delete(f.heard, key); !front.Leaves && len(f.heard) < maxFronts {
		f.heard[key] = now
	}
}

func (f *fronts) list(now time.Time, pulse time.Duration) (all []wire.ServerOverview) {
	f.mu.Lock()
	defer f.mu.Unlock()
	maps.DeleteFunc(f.heard, func(_ wire.Front, at time.Time) bool { return now.Sub(at) > frontMemory })
	for front, at := range f.heard {
		s := wire.ServerOverview{Role: front.Role, Address: front.Address}
		if now.Sub(at) > 3*pulse {
			s.DownSince = at.Unix()
		}
		all = append(all, s)
	}
	slices.SortFunc(all, func(a, b wire.ServerOverview) int { return cmp.Compare(a.Address, b.Address) })
	return all
}

// serveFront answers wire.PathFront.
func (t *term) serveFront(ctx *fasthttp.RequestCtx) {
	body, err := httpx.ReadBody(ctx, t.beats, 512)
	if err != nil {
		t.fail(ctx, err)
		return
	}
	defer body.Release()
	var f wire.Front
	if err = json.Unmarshal(body.Bytes, &f); err == nil {
		_, _, err = net.SplitHostPort(f.Address)
	}
	if err != nil || f.Role != wire.RoleFiler && f.Role != wire.RoleGateway {
		httpx.Error(ctx, fasthttp.StatusBadRequest, "this is not the report of a filer or a gateway")
		return
	}
	t.fronts.note(f, t.deps.Now())
	httpx.JSON(ctx, fasthttp.StatusOK, struct{}{})
}
