package console

import (
	"net"
	"slices"
	"strings"

	"weed/internal/cluster/problems"
	"weed/internal/wire"
)

// One failure shows in many places: a dead machine is a missing master, a volume server, a filer and a gateway that are down, and
// degraded volumes. The overview shows the cause as one banner, and its effects as the text of that banner.

// A cause is a machine with servers that are down, or a disk that is broken or full.
type cause struct {
	finding
	names []string // a finding that has one of these words is an effect
	// A finding that names the host and has one of these words is an effect too. Other machines may have the same paths.
	host   string
	onHost []string
}

func hostOf(address string) string {
	host, _, _ := net.SplitHostPort(address)
	return host
}

// diskCause returns the cause for a disk that is broken or full.
func diskCause(server string, d *wire.Disk) cause {
	c := cause{finding: findingsOf(problems.OfDisk(server, d))[0], names: []string{d.Dir + " on " + server, "copy on " + server}, host: hostOf(server)}
	if d.HoldsState {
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
			k := slices.IndexFunc(*list, func(had cause) bool { return had.host == c.host && had.onHost != nil })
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
			c.Level, c.What = bad, "The machine "+host+" is down."
			fallthrough
		default: // the first effect gives the banner its title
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

func (c *cause) add(f finding) {
	switch {
	case f.What == c.What:
		return
	case c.What == "":
		c.finding = f
		return
	}
	for _, text := range []string{f.What, f.Then} {
		if !strings.Contains(c.Then, text) {
			c.Then = strings.TrimSpace(c.Then + " " + text)
		}
	}
	if c.Since == "" {
		c.Since = f.Since
	}
	for _, l := range f.Links {
		if len(c.Links) < maxCauseLinks && !slices.ContainsFunc(c.Links, func(had cell) bool { return had.Link == l.Link }) {
			c.Links = append(c.Links, l)
		}
	}
}

const maxCauseLinks = 12

// byCause merges the effects of each cause into one finding. No text is dropped.
func byCause(findings []finding, servers []wire.ServerOverview) (merged []finding) {
	causes := causesOf(servers)
	var others []finding
	for _, f := range findings {
		i := slices.IndexFunc(causes, func(c cause) bool { return c.What == f.What })
		if i < 0 {
			i = slices.IndexFunc(causes, func(c cause) bool { return c.mentions(f.What + " " + f.Then) })
		}
		// A volume that has gone on without a copy no longer knows where that copy was.
		if i < 0 && f.lacksCopies && len(causes) > 0 {
			i = 0
		}
		if i < 0 {
			others = append(others, f)
		} else {
			causes[i].add(f)
		}
	}
	for _, c := range causes {
		if c.What != "" {
			merged = append(merged, c.finding)
		}
	}
	return append(merged, others...)
}
