package problems

import (
	"net"
	"slices"
	"strings"
	"time"

	"weed/client"
	"weed/internal/wire"
)

// One failure shows in many places: a dead machine is a missing master, a volume server, a filer and a gateway that are down, and
// degraded volumes. The console and weed status show the cause, and its effects below it.

// A Finding is a problem with the problems that follow from it.
type Finding struct {
	Problem
	Effects []Problem
}

// A cause is a machine with servers that are down, or a disk that is broken or full.
type cause struct {
	Finding
	names []string // a problem that has one of these words is an effect
	// A problem that names the host and has one of these words is an effect too. Other machines may have the same paths.
	host   string
	onHost []string

	holdsState bool
}

func hostOf(address string) string {
	host, _, _ := net.SplitHostPort(address)
	return host
}

// diskCause returns the cause for a disk that is broken or full.
func diskCause(server string, d *wire.Disk) cause {
	c := cause{Finding: Finding{Problem: OfDisk(server, d)}, names: []string{d.Dir + " on " + server, "copy on " + server}, host: hostOf(server)}
	if d.IsBroken() { // with -disks, a master and a copy of the metadata may be in a directory below it
		c.onHost = []string{d.Dir}
	}
	if c.holdsState = d.HoldsState; d.HoldsState {
		if c.onHost = []string{d.Dir}; d.IsFull() {
			c.onHost = append(c.onHost, "full disk")
		}
	}
	return c
}

// causesOf returns the causes. servers has those of all roles.
func causesOf(servers []wire.ServerOverview) (all []cause) {
	down, up := map[string][]string{}, map[string]bool{}
	var hosts []string
	for i := range servers {
		s, host := &servers[i], hostOf(servers[i].Address)
		if s.DownSince == 0 {
			up[host] = true
		} else if down[host] = append(down[host], s.Address); len(down[host]) == 1 {
			hosts = append(hosts, host)
		}
	}
	var full []cause // they come last, because a missing copy more likely has another cause
	for i := range servers {
		s := &servers[i]
		for _, d := range s.Disks {
			if !d.IsBroken() && (!d.IsFull() || d.Use != "") {
				continue
			}
			c, list := diskCause(s.Address, &d), &full
			if d.IsBroken() {
				list = &all
			}
			// A machine reports a disk on which no volume server runs.
			if s.Role == wire.RoleMachine {
				c.names = append(c.names, s.Address)
				down[c.host] = slices.DeleteFunc(down[c.host], func(address string) bool { return address == s.Address })
			}
			// The other servers of a machine stop with the disk that holds their state.
			if d.IsBroken() && d.HoldsState {
				c.names = append(c.names, down[c.host]...)
				delete(down, c.host)
			}
			// The directories of a machine's master and filer are usually on one disk.
			k := slices.IndexFunc(*list, func(had cause) bool { return had.host == c.host && had.holdsState })
			if k >= 0 && d.HoldsState {
				first := &(*list)[k]
				first.names, first.onHost = append(first.names, c.names...), append(first.onHost, c.onHost...)
			} else {
				*list = append(*list, c)
			}
		}
	}
	for _, host := range hosts {
		switch c := (cause{names: down[host]}); {
		case len(c.names) == 0:
		case len(c.names) > 1 && !up[host]:
			c.Problem = Problem{Weight: Error, What: "The machine " + host + " is down.", Then: "Start it again, and it catches up by itself."}
			fallthrough
		default: // the first effect stands for the cause
			all = append(all, c)
		}
	}
	return append(all, full...)
}

func (c *cause) mentions(text string) bool {
	return hasName(text, c.names...) || hasName(text, c.onHost...) && strings.Contains(text, net.JoinHostPort(c.host, ""))
}

// hasName reports whether a text has one of the names, and not only a longer port or path that begins with it.
func hasName(text string, names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool {
		return slices.ContainsFunc(strings.Split(text, name)[1:], func(rest string) bool { return rest == "" || strings.ContainsAny(rest[:1], " .,:;/)") })
	})
}

func (c *cause) add(p Problem) {
	if c.What == "" || c.What == p.What {
		c.Problem = p
	} else {
		c.Effects = append(c.Effects, p)
	}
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

// ByCause puts the effects of each cause into one finding. No problem is dropped. servers has those of all roles.
func ByCause(all []Problem, servers []wire.ServerOverview) (merged []Finding) {
	causes := causesOf(servers)
	var others []Finding
	for _, p := range all {
		i := slices.IndexFunc(causes, func(c cause) bool { return c.What == p.What })
		if i < 0 {
			i = slices.IndexFunc(causes, func(c cause) bool { return c.mentions(p.What + " " + p.Then) })
		}
		// A volume that has gone on without a copy no longer knows where that copy was.
		if i < 0 && p.LacksCopies && len(causes) > 0 {
			i = 0
		}
		if i < 0 {
			others = append(others, Finding{Problem: p})
		} else {
			causes[i].add(p)
		}
	}
	for _, c := range causes {
		if c.What != "" {
			merged = append(merged, c.Finding)
		}
	}
	return append(merged, others...)
}
