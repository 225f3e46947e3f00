package problems

import (
	"cmp"
	"slices"

	"weed/client"
	"weed/internal/wire"
)

// A Machine is what people think of when a disk fails. With -disks it runs a volume server for each disk.
type Machine struct {
	Host string `json:"host"`
	Name string `json:"name,omitempty"` // if its servers name it
	// OwnDisks says that it was started with -disks.
	OwnDisks bool   `json:"disksFlag"`
	Disks    []Disk `json:"disks"`
}

// A Disk is a directory of a machine. A server that is down stands for its disks, whose paths are not known then.
type Disk struct {
	Server     string `json:"server"`
	Role       string `json:"role"` // of the server
	Dir        string `json:"dir"`
	State      string `json:"state"`
	Weight     Weight `json:"weight,omitempty"` // "" for a disk that works
	Volumes    int    `json:"volumes"`
	Shards     int    `json:"shards"`
	TotalBytes uint64 `json:"totalBytes"`
	FreeBytes  uint64 `json:"freeBytes"`

	Scrub wire.DiskScrub `json:"scrub,omitzero"`
}

func diskOf(s *wire.ServerOverview, d *wire.Disk) Disk {
	shown := Disk{Server: s.Address, Role: s.Role, Dir: d.Dir, State: d.Condition(), Weight: Warning, Volumes: d.Volumes, Shards: d.Shards,
		TotalBytes: d.TotalBytes, FreeBytes: cmp.Or(d.FreeBytes, d.SpareBytes), Scrub: d.Scrub}
	switch {
	case d.IsBroken() || d.IsFull() && d.Use == "":
		shown.Weight = Error
	case d.Damaged > 0:
		shown.State, shown.Weight = "damaged", Error
	case s.Draining && s.Volumes == 0 && d.Shards == 0 && !d.AwaitsSeat:
		shown.State = wire.DiskDrained
	case s.Draining || d.Use == wire.DiskDraining:
		shown.State = wire.DiskDraining
	case shown.State == "ok":
		shown.Weight = ""
	}
	return shown
}

// HasOwnDisks reports whether the machine of a name was started with -disks. A server with -dir may name its machine too, but its
// master does not.
func HasOwnDisks(masters *client.ClusterStatus, machine string) bool {
	return machine != "" && slices.ContainsFunc(masters.Members, func(m client.Member) bool { return m.Machine == machine })
}

// Machines returns the machines that have disks, by their hosts.
func Machines(masters *client.ClusterStatus, o *wire.Overview) (all []Machine) {
	add := func(s *wire.ServerOverview, d Disk) {
		host := hostOf(s.Address)
		i := slices.IndexFunc(all, func(m Machine) bool { return m.Host == host && m.Name == s.Machine })
		if i < 0 {
			i, all = len(all), append(all, Machine{Host: host, Name: s.Machine, OwnDisks: HasOwnDisks(masters, s.Machine)})
		}
		all[i].Disks = append(all[i].Disks, d)
	}
	servers := Servers(o)
	for i := range servers {
		s := &servers[i]
		// A machine reports the disk of a volume server that does not run.
		reported := slices.ContainsFunc(o.StateDisks, func(d wire.ServerDisk) bool { return d.Server == s.Address })
		switch {
		case s.Role == wire.RoleVolume && reported:
		case s.Slow:
			add(s, Disk{Server: s.Address, Role: s.Role, State: "slow", Weight: Warning})
		case s.Role == wire.RoleVolume && s.DownSince != 0:
			add(s, Disk{Server: s.Address, Role: s.Role, State: "down", Weight: Error})
		default:
			for j := range s.Disks {
				add(s, diskOf(s, &s.Disks[j]))
			}
		}
	}
	slices.SortFunc(all, func(a, b Machine) int { return cmp.Or(cmp.Compare(a.Host, b.Host), cmp.Compare(a.Name, b.Name)) })
	for _, m := range all {
		slices.SortFunc(m.Disks, func(a, b Disk) int {
			return cmp.Or(len(a.Dir)-len(b.Dir), cmp.Compare(a.Dir, b.Dir), cmp.Compare(a.Server, b.Server)) // d9 comes before d10
		})
	}
	return all
}

// countMachines counts the machines with volume servers, also if they are down.
func countMachines(o *wire.Overview) int {
	machines := map[string]bool{}
	for i := range o.Servers {
		if s := &o.Servers[i]; s.Role == wire.RoleVolume {
			machines[cmp.Or(s.Machine, s.Address)] = true
		}
	}
	return len(machines)
}
