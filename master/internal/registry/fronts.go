package registry

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"weed/internal/wire"
)

const (
	maxFronts = 4096
	// frontMemory is how long a dead filer or gateway is shown. It holds no blobs, and may have been replaced.
	frontMemory = time.Hour
)

// Fronts are the filers and gateways, with the time of their last report. The list also has the dead volume servers whose copies are not
// missed. Those have no record either, but an operator still wants to see them.
type Fronts struct {
	mu    sync.Mutex
	heard map[wire.Front]frontReport
}

// frontReport is the last report of a server.
type frontReport struct {
	time.Time
	knowsDisks bool
	unready    string
}

// Note takes the report of a filer or gateway.
func (f *Fronts) Note(front wire.Front, now time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.heard == nil {
		f.heard = map[wire.Front]frontReport{}
	}
	key := wire.Front{Role: front.Role, Address: front.Address}
	if delete(f.heard, key); !front.Leaves && len(f.heard) < maxFronts {
		f.heard[key] = frontReport{now, front.KnowsDisks, front.Unready}
	}
}

// Inherit takes over the list of an earlier leader. Servers that were up get the full timeout to find this leader.
func (f *Fronts) Inherit(all []wire.ServerOverview, now time.Time) {
	for i := range all {
		heard := now
		if all[i].DownSince != 0 {
			heard = time.Unix(all[i].DownSince, 0)
		}
		f.Note(wire.Front{Role: all[i].Role, Address: all[i].Address, KnowsDisks: all[i].KnowsDisks, Unready: all[i].Unready}, heard)
	}
}

// DropListed forgets the volume servers that are back.
func (f *Fronts) DropListed(servers []wire.ServerOverview) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for i := range servers {
		delete(f.heard, wire.Front{Role: wire.RoleVolume, Address: servers[i].Address})
	}
}

// List returns all servers, sorted by address. A server that was silent for three heartbeat intervals is down.
func (f *Fronts) List(now time.Time, pulse time.Duration) (all []wire.ServerOverview) {
	f.mu.Lock()
	defer f.mu.Unlock()
	maps.DeleteFunc(f.heard, func(_ wire.Front, at frontReport) bool { return now.Sub(at.Time) > frontMemory })
	for front, at := range f.heard {
		s := wire.ServerOverview{Role: front.Role, Address: front.Address, Empty: true, KnowsDisks: at.knowsDisks, Unready: at.unready}
		if now.Sub(at.Time) > 3*pulse || front.Role == wire.RoleVolume {
			s.DownSince = at.Unix()
		}
		all = append(all, s)
	}
	slices.SortFunc(all, func(a, b wire.ServerOverview) int { return cmp.Compare(a.Address, b.Address) })
	return all
}
