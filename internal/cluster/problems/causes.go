package problems

import (
	"net"
	"slices"
	"strings"
	"time"

	"weed/client"
	"weed/internal/text/amount"
	"weed/internal/wire"
)

// One failure shows in many places: a dead machine is a missing master, a volume server, a filer and a gateway that are down, and
// degraded volumes. The console and weed status show the cause, and its effects among the details.

// A Finding is a problem with the problems that follow from it.
type Finding struct {
	Problem
	Effects []Problem
}

// rank is the rank of the gravest part. A full disk that costs copies is graver than another full disk.
func (f *Finding) rank() int {
	rank := f.Kind.rank()
	for i := range f.Effects {
		rank = min(rank, f.Effects[i].Kind.rank())
	}
	return rank
}

// A cause is a disk that is broken or full, or the servers of a machine that are down.
type cause struct {
	Finding
	servers []string // that fail with it
	// mayHoldSeat says that a master or a copy of the metadata of its machine may be on its disk.
	mayHoldSeat bool
	holdsState  bool
	isFull      bool
}

func hostOf(address string) string {
	host, _, _ := net.SplitHostPort(strings.TrimPrefix(address, wire.Once))
	return host
}

// MasterServers returns the masters in the form of the other servers.
func MasterServers(masters *client.ClusterStatus, now time.Time) (all []wire.ServerOverview) {
	for _, m := range masters.Members {
		s := wire.ServerOverview{Role: wire.RoleMaster, Address: m.Address, Machine: m.Machine}
		if m.MissingSeconds > 0 {
			s.DownSince = now.Unix() - int64(m.MissingSeconds)
		}
		all = append(all, s)
	}
	return all
}

// ByCause puts the effects of each cause into one finding, and returns the gravest finding first. No problem is dropped.
// servers has the servers of all roles.
func ByCause(all []Problem, servers []wire.ServerOverview) (findings []Finding) {
	g := grouping{servers: servers}
	for _, take := range []func(Problem) bool{g.takeDisk, g.takeDownServer, g.takeEffect} {
		var left []Problem
		for _, p := range all {
			if !take(p) {
				left = append(left, p)
			}
		}
		all = left
	}
	for _, c := range g.causes {
		findings = append(findings, g.findingOf(c))
	}
	for _, p := range all {
		findings = append(findings, Finding{Problem: p})
	}
	slices.SortStableFunc(findings, func(a, b Finding) int { return a.rank() - b.rank() })
	return findings
}

// grouping is the state of ByCause. Each take method reports whether it has found a place for a problem.
type grouping struct {
	servers []wire.ServerOverview
	causes  []*cause
}

// addTo makes a problem an effect of the first cause that fits. Full disks come last, because another cause is more likely.
func (g *grouping) addTo(p Problem, fits func(*cause) bool) *cause {
	for _, full := range []bool{false, true} {
		for _, c := range g.causes {
			if c.isFull == full && fits(c) {
				c.Effects = append(c.Effects, p)
				return c
			}
		}
	}
	return nil
}

func (g *grouping) takeDisk(p Problem) bool {
	d := p.disk
	if d == nil {
		return false
	}
	c := &cause{Finding: Finding{Problem: p}, servers: []string{p.Server}, holdsState: d.HoldsState, isFull: p.Kind == DiskFull}
	for i := range g.servers {
		s := &g.servers[i]
		isSeat := s.Role == wire.RoleMaster && s.Machine != "" && s.Machine == d.Machine // with -disks, a master may be on any disk
		if !isSeat && (!d.HoldsState || hostOf(s.Address) != hostOf(p.Server)) {
			continue
		}
		if c.mayHoldSeat = true; d.IsBroken() && s.DownSince != 0 { // a server stops with the disk that holds its state
			c.servers = append(c.servers, s.Address)
		}
	}
	// The directories of a machine's master and filer are usually on one disk.
	same := g.addTo(p, func(had *cause) bool {
		return had.holdsState && c.holdsState && had.isFull == c.isFull && hostOf(had.Server) == hostOf(p.Server)
	})
	if same == nil {
		g.causes = append(g.causes, c)
	} else {
		same.servers = append(same.servers, p.Server)
	}
	return true
}

func (g *grouping) takeDownServer(p Problem) bool {
	if p.Kind != ServerDown && p.Kind != EmptyServerDown && p.Kind != MasterDown {
		return false
	}
	if g.addTo(p, func(c *cause) bool { return !c.isFull && slices.Contains(c.servers, p.Server) }) != nil {
		return true
	}
	if c := g.addTo(p, func(c *cause) bool { return c.disk == nil && hostOf(c.Server) == hostOf(p.Server) }); c != nil {
		c.servers = append(c.servers, p.Server)
	} else {
		g.causes = append(g.causes, &cause{Finding: Finding{Problem: p}, servers: []string{p.Server}})
	}
	return true
}

func (g *grouping) takeEffect(p Problem) bool {
	origin := table[p.Kind.rank()].origin
	isNamed := func(server string) bool { return server == p.Server || slices.Contains(p.others, server) }
	switch {
	case origin == standsAlone:
		return false
	case g.addTo(p, func(c *cause) bool { return slices.ContainsFunc(c.servers, isNamed) }) != nil:
		return true
	case origin == ofItsMachine: // by the host, because a seat that moves to another disk is no member for a moment
		return g.addTo(p, func(c *cause) bool { return c.mayHoldSeat && hostOf(c.Server) == hostOf(p.Server) }) != nil
	}
	// A master or a gateway that is down costs no copy.
	return origin == ofAnyLoss && g.addTo(p, func(c *cause) bool { return c.disk != nil || c.Kind == ServerDown }) != nil
}

// findingOf gives several servers that are down on one machine a common headline.
func (g *grouping) findingOf(c *cause) Finding {
	if c.disk != nil || len(c.servers) == 1 {
		return c.Finding
	}
	kind, host := MachineDown, hostOf(c.Server)
	if slices.ContainsFunc(g.servers, func(s wire.ServerOverview) bool { return s.DownSince == 0 && hostOf(s.Address) == host }) {
		kind = ServersDown
	}
	p := New(kind, Fields{"host": host, "count": amount.Of(len(c.servers), "server"), "names": some(c.servers, ", ")})
	return Finding{p.since(c.Since), append([]Problem{c.Problem}, c.Effects...)}
}
