package master

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/valyala/fasthttp"

	"weed/internal/httpx"
	"weed/internal/wire"
)

const (
	maxFronts = 4096
	// frontMemory is for how long one that has died is shown. It holds no blobs, and may have been replaced.
	frontMemory = time.Hour
)

// fronts are the filers and gateways, with when each was last heard of. Among them are volume servers that have gone
// without a copy that is missed: they have no record either, and an operator wants to know all the same.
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

// inherit takes the list of an earlier leader. Those that were up get the full time to find this one.
func (f *fronts) inherit(all []wire.ServerOverview, now time.Time) {
	for i := range all {
		heard := now
		if all[i].DownSince != 0 {
			heard = time.Unix(all[i].DownSince, 0)
		}
		f.note(wire.Front{Role: all[i].Role, Address: all[i].Address}, heard)
	}
}

// dropListed forgets the volume servers that are back.
func (f *fronts) dropListed(servers []wire.ServerOverview) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for i := range servers {
		delete(f.heard, wire.Front{Role: wire.RoleVolume, Address: servers[i].Address})
	}
}

func (f *fronts) list(now time.Time, pulse time.Duration) (all []wire.ServerOverview) {
	f.mu.Lock()
	defer f.mu.Unlock()
	maps.DeleteFunc(f.heard, func(_ wire.Front, at time.Time) bool { return now.Sub(at) > frontMemory })
	for front, at := range f.heard {
		s := wire.ServerOverview{Role: front.Role, Address: front.Address, Empty: true}
		if now.Sub(at) > 3*pulse || front.Role == wire.RoleVolume {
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

// serveFronts answers wire.PathFronts.
func (t *term) serveFronts(ctx *fasthttp.RequestCtx) {
	httpx.JSON(ctx, fasthttp.StatusOK, t.fronts.list(t.deps.Now(), t.cfg.Pulse))
}

// followFronts copies the leader's list once a pulse, until ctx ends. One that has died does not report to the next leader, and is
// not worth a record in the log.
func (m *Master) followFronts(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(m.cfg.Pulse):
		}
		if all, ok := m.frontsOfLeader(ctx); ok {
			m.lastFronts.Store(&all)
		}
	}
}

func (m *Master) frontsOfLeader(ctx context.Context) (all []wire.ServerOverview, ok bool) {
	if t := m.leading(); t != nil {
		return t.fronts.list(m.deps.Now(), m.cfg.Pulse), true
	}
	ctx, cancel := context.WithTimeout(ctx, m.cfg.Pulse)
	defer cancel()
	leader, ok := m.store.Leader()
	ok = ok && leader != m.cfg.Address && m.client.GetJSON(ctx, leader, wire.PathFronts, &all) == nil
	return all, ok
}
