package problems

import (
	"slices"
	"strings"
	"time"

	"weed/client"
	"weed/internal/disk/roster"
	"weed/internal/text/amount"
	"weed/internal/wire"
)

// Servers returns the servers of an overview, and a server for each directory of a master or a filer.
func Servers(o *wire.Overview) []wire.ServerOverview {
	all := slices.Clone(o.Servers)
	for _, d := range o.StateDisks {
		all = append(all, wire.ServerOverview{Role: d.Role, Address: d.Server, Machine: d.Machine, Disks: []wire.Disk{d.Disk}})
	}
	return all
}

// A layout is what the advice for a disk depends on, besides that disk.
type layout struct {
	masters   *client.ClusterStatus
	owners    map[string]string // the server of each directory; "" if several servers have that path
	lacksData bool              // some data can't be read
}

// OfServers returns the problems of all servers and their disks.
func OfServers(masters *client.ClusterStatus, o *wire.Overview, now time.Time) (all []Problem) {
	servers, l := Servers(o), layout{masters, map[string]string{}, o.Survival != nil && !o.Survival.Partial && o.Survival.Unreadable > 0}
	for _, s := range servers {
		for _, d := range s.Disks {
			if other, had := l.owners[d.Dir]; had && other != s.Address {
				l.owners[d.Dir] = ""
			} else {
				l.owners[d.Dir] = s.Address
			}
		}
	}
	for _, s := range servers {
		hasLeft := func(d wire.Disk) bool { return HasLeftDrained(o, s.Address, d.Dir) }
		endedWithDisk := s.Role == wire.RoleVolume && s.Empty &&
			slices.ContainsFunc(o.StateDisks, func(d wire.ServerDisk) bool { return d.Server == s.Address && hasLeft(d.Disk) })
		if s.DownSince != 0 && !endedWithDisk {
			all = append(all, ofDownServer(&s))
		}
		for _, d := range s.Disks {
			disk := &wire.ServerDisk{Server: s.Address, Machine: s.Machine, Role: s.Role, Disk: d}
			if d.DeniedPath != "" {
				all = append(all, ofDeniedDisk(disk))
			}
			if !d.IsBroken() {
				all = append(all, ofWorkingDisk(disk, now)...)
			} else if d.DeniedPath == "" {
				all = append(all, l.ofBrokenDisk(disk, hasLeft(d)))
			}
		}
	}
	return all
}

// HasLeftDrained reports whether a disk of -disks was drained before it went out of service. Its machine knows only that a drain had begun.
// The drain counts as finished if the masters know all volumes, and miss nothing.
func HasLeftDrained(o *wire.Overview, server, dir string) bool {
	if s := o.Survival; s == nil || s.Partial || s.Unreadable > 0 || len(o.Troubles) > 0 || o.Settling {
		return false
	}
	isMarked := func(d wire.ServerDisk) bool {
		return d.Role == wire.RoleMachine && d.Draining && d.Server == server && d.Dir == dir
	}
	holdsData := func(s wire.ServerOverview) bool {
		return s.Address == server && (s.Volumes > 0 || s.DownSince != 0 && !s.Empty)
	}
	return slices.ContainsFunc(o.StateDisks, isMarked) && !slices.ContainsFunc(o.Servers, holdsData)
}

func ofDownServer(s *wire.ServerOverview) Problem {
	kind, f := ServerDown, Fields{"role": s.Role, "server": s.Address}
	if s.Empty {
		kind = EmptyServerDown
	} else if s.Volumes > 0 { // volumes that have gone on without the server are not counted
		f["volumes"] = amount.Of(s.Volumes, "volume")
	}
	return New(kind, f).since(time.Unix(s.DownSince, 0))
}

// wornSectors is the number of bad sectors from which a disk should be replaced. A few are normal in the life of a large disk.
const wornSectors = 10

// warnAhead is how long before a disk is full that is a problem.
const warnAhead = 30 * 24 * time.Hour

func ofWorkingDisk(d *wire.ServerDisk, now time.Time) (all []Problem) {
	note := func(kind Kind, f Fields) {
		f["server"], f["dir"] = d.Server, d.Dir
		all = append(all, New(kind, f))
	}
	if d.OldState {
		note(DiskOldState, Fields{"names": strings.Join(roster.StateNames, ", ")})
	}
	if d.Warning != "" {
		note(DiskUnmounted, Fields{"reason": d.Warning})
	}
	if d.Unused != "" {
		note(DiskUnused, Fields{"reason": d.Unused})
	}
	if d.Unfreed.Lasts && d.Use == "" {
		note(VacuumsHeld, Fields{"size": amount.Bytes(d.Unfreed.Bytes)})
	}
	if d.Damaged > 0 {
		note(DiskDamaged, Fields{"volumes": amount.Of(d.Damaged, "volume")})
	}
	if d.BadSectors >= wornSectors && d.Use == "" && d.Volumes+d.Shards > 0 {
		note(DiskWorn, Fields{"sectors": amount.Of(int(d.BadSectors), "bad sector"), "disk": diskArguments(d.Server, d.Dir)})
	}
	switch fullAt := time.Unix(d.FullAtSecond, 0).UTC(); {
	case d.Stuck != "":
		note(DiskDrainStuck, Fields{"reason": d.Stuck})
	case d.Use != "", d.Freeing:
	case d.IsFull():
		short := "some"
		if d.ShortBytes > 0 {
			short = amount.Bytes(d.ShortBytes)
		}
		note(DiskFull, Fields{"short": short})
		all[len(all)-1].disk = d
	case d.FullAtSecond != 0 && fullAt.Sub(now) < warnAhead:
		note(DiskFills, Fields{"date": fullAt.Format(time.DateOnly), "size": amount.Bytes(d.SpareBytes)})
	}
	return all
}

// ofBrokenDisk describes a disk that is read-only, has failed or is missing.
func (l layout) ofBrokenDisk(d *wire.ServerDisk, drained bool) Problem {
	f := Fields{"server": d.Server, "dir": d.Dir, "state": d.Predicate(), "reason": d.Reason, "flag": l.flagOf(d), "disk": diskArguments(d.Dir)}
	if l.owners[d.Dir] != d.Server {
		f["disk"] = diskArguments(d.Server, d.Dir)
	}
	onlyCopies := d.Volumes - d.Computable
	if onlyCopies > 0 {
		f["volumes"] = amount.Of(onlyCopies, "volume")
	}
	kind := DiskBroken
	switch {
	case d.Foreign:
		kind = DiskForeign
	case drained && d.Use == wire.DiskRemoved: // a drained disk is the cause of no other problem
		return New(DrainedDiskRemoved, f)
	case drained:
		return New(DrainedDiskAway, f)
	case d.Use == wire.DiskRemoved:
		kind = DiskRemoved
	case d.Needed > 0, l.lacksData && onlyCopies == 0 && d.State == "read-only": // such a disk has stopped serving the copies that other disks had, too
		kind = NeededDiskBroken
	case d.HoldsState && len(l.masters.Members) > 1: // a server that has its state open refuses disk.drain, disk.forget and disk.replace
		kind = StateDiskBroken
	case d.HoldsState:
		kind = OnlyStateDiskBroken
	case onlyCopies > 0:
		kind = OnlyCopyDiskBroken
	}
	p := New(kind, f)
	p.disk = d
	if kind == DiskBroken && d.Blank {
		p.Then = "Its directory is empty or gone. If the new disk is mounted there, the command fills it."
	}
	return p
}

// flagOf returns the flag that lists a disk.
func (l layout) flagOf(d *wire.ServerDisk) string {
	switch {
	case d.MetadataOnly:
		return "-disks.metadata"
	case d.Role == wire.RoleMachine || HasOwnDisks(l.masters, d.Machine):
		return "-disks"
	}
	return "-dir"
}

// OfSharedDevices returns a problem for each device that holds several disks of one machine.
func OfSharedDevices(o *wire.Overview) (all []Problem) {
	type device struct{ machine, name string }
	first := map[device]string{}
	reported := map[device]bool{}
	for i := range o.Servers {
		s := &o.Servers[i]
		for _, d := range s.Disks {
			switch on := (device{s.Machine, d.SharedDevice}); {
			case on.name == "" || reported[on]:
			case first[on] == "":
				first[on] = d.Dir
			default:
				reported[on] = true
				all = append(all, New(SharedDevice, Fields{"server": s.Address, "dir": d.Dir, "other": first[on], "machine": on.machine, "device": on.name}))
			}
		}
	}
	return all
}
