package problems

import (
	"cmp"
	"slices"

	"weed/client"
	"weed/internal/blob"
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
	case s.Draining && s.Volumes == 0 && d.Shards == 0:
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

// Space is what a store holds, and what it can still take.
type Space struct {
	DataBytes    uint64 `json:"dataBytes"` // each volume once, without garbage
	GarbageBytes uint64 `json:"garbageBytes"`
	// UsableBytes is how much more data fits with Copies, the default number. Erasure coding may free more later.
	UsableBytes uint64 `json:"usableBytes"`
	Copies      int    `json:"copies"`
}

// SpaceOf counts only the servers that are up.
func SpaceOf(o *wire.Overview) Space {
	fresh, _ := blob.ParsePlacement(o.DefaultReplication) // one copy if it can't be read
	space := Space{Copies: fresh.Copies()}
	for _, u := range o.Collections {
		space.DataBytes, space.GarbageBytes = space.DataBytes+u.Bytes-min(u.Bytes, u.GarbageBytes), space.GarbageBytes+u.GarbageBytes
	}
	free := freeByDomain(o)
	var sum uint64
	for _, bytes := range free {
		sum += bytes
	}
	// A machine or a disk takes only one copy, so the largest ones may not fill up.
	space.UsableBytes = sum / uint64(space.Copies)
	for i := 1; i < space.Copies && i <= len(free); i++ {
		sum -= free[len(free)-i]
		space.UsableBytes = min(space.UsableBytes, sum/uint64(space.Copies-i))
	}
	return space
}

// freeByDomain returns the free bytes of each machine, the smallest first. On a single machine, each volume server counts by itself.
func freeByDomain(o *wire.Overview) (free []uint64) {
	type fileSystem struct{ host, mount string }
	users, machines := map[fileSystem]uint64{}, map[string]bool{}
	each := func(do func(*wire.ServerOverview, *wire.Disk, fileSystem)) {
		for i := range o.Servers {
			s := &o.Servers[i]
			for j := range s.Disks {
				if d := &s.Disks[j]; s.DownSince == 0 && !s.Draining && !d.IsBroken() && d.Use == "" {
					do(s, d, fileSystem{hostOf(s.Address), cmp.Or(d.Mount, d.Dir)})
				}
			}
		}
	}
	each(func(s *wire.ServerOverview, _ *wire.Disk, on fileSystem) { users[on]++; machines[s.Machine] = true })
	domains := map[string]uint64{}
	each(func(s *wire.ServerOverview, d *wire.Disk, on fileSystem) {
		domain := s.Address
		if len(machines) > 1 {
			domain = cmp.Or(s.Machine, s.Address)
		}
		domains[domain] += d.SpareBytes / users[on] // directories on one file system all report its free space
	})
	for _, bytes := range domains {
		free = append(free, bytes)
	}
	slices.Sort(free)
	return free
}
