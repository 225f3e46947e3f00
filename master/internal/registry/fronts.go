package registry

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"weed/internal/wire"
	"weed/master/internal/node"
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
	// lastGateway is the gateway that has reported last. It stays until an operator says that the store needs none.
	lastGateway string
	// restored is when lastGateway was read from the disk, until a gateway reports. Gateways may still be starting then.
	restored time.Time
}

// frontReport is the last report of a server.
type frontReport struct {
	time.Time
	knowsDisks bool
	unready    string
	retired    bool // its machine was removed after this report
}

func (r frontReport) isDown(now time.Time, pulse time.Duration) bool {
	return now.Sub(r.Time) > 3*pulse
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
		f.heard[key] = frontReport{Time: now, knowsDisks: front.KnowsDisks, unready: front.Unready}
	}
	if front.Role == wire.RoleGateway {
		f.lastGateway, f.restored = front.Address, time.Time{}
	}
}

// Inherit takes over the list of an earlier leader. Servers that were up get the full timeout to find this leader.
func (f *Fronts) Inherit(all []wire.ServerOverview, now time.Time) {
	for i := range all {
		if all[i].Role == wire.RoleLastGateway {
			f.inheritLast(&all[i], now)
			continue
		}
		heard := now
		if all[i].DownSince != 0 {
			heard = time.Unix(all[i].DownSince, 0)
		}
		f.Note(wire.Front{Role: all[i].Role, Address: all[i].Address, KnowsDisks: all[i].KnowsDisks, Unready: all[i].Unready}, heard)
	}
}

func (f *Fronts) inheritLast(s *wire.ServerOverview, now time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.lastGateway = s.Address; s.DownSince == 0 {
		f.restored = now
	}
}

// ForNextLeader returns what Inherit takes.
func (f *Fronts) ForNextLeader(now time.Time, pulse time.Duration) []wire.ServerOverview {
	all, last := f.List(now, pulse), wire.ServerOverview{Role: wire.RoleLastGateway}
	if f.LostGateway(now, pulse) != "" {
		last.DownSince = now.Unix()
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	all = slices.DeleteFunc(all, func(s wire.ServerOverview) bool { return f.heard[wire.Front{Role: s.Role, Address: s.Address}].retired })
	if last.Address = f.lastGateway; last.Address != "" {
		all = append(all, last)
	}
	return all
}

// LostGateway returns the address of the last gateway if the list has no gateway any more.
func (f *Fronts) LostGateway(now time.Time, pulse time.Duration) string {
	isListed := slices.ContainsFunc(f.List(now, pulse), func(s wire.ServerOverview) bool { return s.Role == wire.RoleGateway })
	f.mu.Lock()
	defer f.mu.Unlock()
	if isListed || now.Sub(f.restored) <= 3*pulse {
		return ""
	}
	return f.lastGateway
}

// Retire forgets the servers on the host of a removed master, unless they report again. They may have stopped only a moment ago.
func (f *Fronts) Retire(master string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	retired, _, _ := net.SplitHostPort(master)
	for front, report := range f.heard {
		if host, _, _ := net.SplitHostPort(front.Address); host == retired {
			report.retired = true
			f.heard[front] = report
		}
	}
}

// Forget forgets a server that has stopped. If that was the last gateway, the store is well without one.
func (f *Fronts) Forget(address string, now time.Time, pulse time.Duration) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	known, otherGateway := address != "" && address == f.lastGateway, ""
	for front, report := range f.heard {
		if front.Address == address && front.Role != wire.RoleVolume && !report.isDown(now, pulse) {
			return fmt.Errorf("%w: the %s %s is running: stop it first", node.ErrRefused, front.Role, address)
		}
		if known = known || front.Address == address; front.Role == wire.RoleGateway && front.Address != address {
			otherGateway = front.Address
		}
	}
	if !known {
		return fmt.Errorf("filer or gateway %.64q %w: give the address that weed status shows", address, node.ErrNotFound)
	}
	maps.DeleteFunc(f.heard, func(front wire.Front, _ frontReport) bool { return front.Address == address })
	if f.lastGateway == address {
		f.lastGateway = otherGateway
	}
	return nil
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
	maps.DeleteFunc(f.heard, func(_ wire.Front, at frontReport) bool {
		return now.Sub(at.Time) > frontMemory || at.retired && at.isDown(now, pulse)
	})
	for front, at := range f.heard {
		s := wire.ServerOverview{Role: front.Role, Address: front.Address, Empty: true, KnowsDisks: at.knowsDisks, Unready: at.unready}
		if at.isDown(now, pulse) || front.Role == wire.RoleVolume {
			s.DownSince = at.Unix()
		}
		all = append(all, s)
	}
	slices.SortFunc(all, func(a, b wire.ServerOverview) int { return cmp.Compare(a.Address, b.Address) })
	return all
}
