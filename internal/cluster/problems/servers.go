package problems

import (
	"slices"
	"strings"
	"time"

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

// OfServers returns the problems of all servers and their disks.
func OfServers(o *wire.Overview) (all []Problem) {
	for _, s := range Servers(o) {
		all = append(all, OfServer(&s)...)
	}
	shortenCommands(all, o)
	return all
}

// OfServer returns the problems of one server and its disks.
func OfServer(s *wire.ServerOverview) (all []Problem) {
	if s.DownSince != 0 {
		p := Problem{Weight: Error, What: "The " + s.Role + " " + s.Address + " is down.", Since: time.Unix(s.DownSince, 0),
			Then: "It holds no blobs, and is forgotten after an hour.", Server: s.Address}
		if !s.Empty {
			p.Then = "Start it again with its directories, and it catches up by itself."
		}
		if !s.Empty && s.Volumes > 0 { // volumes that have gone on without the server are not counted
			p.Then = "It has at least " + amount.Of(s.Volumes, "volume") + ". " + p.Then
		}
		all = append(all, p)
	}
	for _, d := range s.Disks {
		disk := "The disk of " + d.Dir + " on " + s.Address
		note := func(weight Weight, what, then string) {
			all = append(all, Problem{Weight: weight, What: disk + what, Then: then, Server: s.Address})
		}
		if d.IsBroken() {
			all = append(all, ofBrokenDisk(s.Address, &d))
			continue
		}
		if d.OldState {
			note(Warning, " has an earlier state of the server, which is not in use.", "The buckets, files and keys of that state are not served. To use it again, stop "+
				"the server, and put its files in the place of the new ones. Otherwise delete them: "+strings.Join(roster.StateNames, ", ")+".")
		}
		if d.Warning != "" {
			note(Warning, " may not be mounted.", Sentence(d.Warning))
		}
		if d.Unused != "" {
			note(Warning, " gets no copy of the metadata.", Sentence(d.Unused))
		}
		if d.Damaged > 0 {
			note(Error, " has damage in "+amount.Of(d.Damaged, "volume")+".", "No other copy could repair it. A deep check lists the blobs that are lost.")
			all[len(all)-1].Command = "weed check -deep"
		}
		switch {
		case d.Stuck != "":
			note(Warning, " can't be drained.", Sentence(d.Stuck))
		case d.Use != "":
		case d.IsFull():
			all = append(all, ofFullDisk(s.Address, &d))
		}
	}
	return all
}

// OfDisk describes a disk that is broken or full.
func OfDisk(server string, d *wire.Disk) Problem {
	if d.IsBroken() {
		return ofBrokenDisk(server, d)
	}
	return ofFullDisk(server, d)
}

// ofBrokenDisk describes a disk that is read-only, has failed or is missing.
func ofBrokenDisk(server string, d *wire.Disk) Problem {
	p := Problem{Weight: Error, What: "The disk of " + d.Dir + " on " + server + " " + d.Predicate() + ".", Server: server}
	p.Then = "Reason: " + d.Reason + ". It is used again by itself when it works. "
	switch {
	case d.Use == wire.DiskRemoved:
		flags := "-dir or -disks"
		if d.MetadataOnly {
			flags = "-disks.metadata"
		}
		p.Then = "Reason: " + d.Reason + ". Add its directory to " + flags + ", or give it up with disk.forget."
		p.Command = diskCommand("forget", server, d.Dir)
	case d.HoldsState: // a server that has its state open refuses disk.drain, disk.forget and disk.replace
		p.Then += "It holds the server's state. To replace it on a machine with -peers, stop the server, change the disk, and start the server: " +
			"it fetches its state from the other machines. On a single machine, restore a backup."
		if d.Volumes > 0 {
			p.Then += " Keep the old disk: it has the only copy of " + amount.Of(d.Volumes, "volume") + "."
		}
	default:
		p.Then += "Otherwise unmount it with umount -l, mount an empty disk at the same path, and run disk.replace."
		p.Command = diskCommand("replace", server, d.Dir)
		if d.Volumes > 0 {
			p.Then += " It has the only copy of " + amount.Of(d.Volumes, "volume") + ", which disk.drain may still save."
			p.Command = diskCommand("drain", server, d.Dir)
		}
	}
	return p
}

func ofFullDisk(server string, d *wire.Disk) Problem {
	p := Problem{Weight: Error, What: "The disk of " + d.Dir + " on " + server + " is full.", Then: "It accepts writes again when it has more free space.",
		Server: server}
	if d.ShortBytes > 0 {
		p.Then = "It accepts writes again when it has " + amount.Bytes(d.ShortBytes) + " more free space."
	}
	return p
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
				all = append(all, Problem{Weight: Error, Server: s.Address, What: first[on] + " and " + d.Dir + " of the machine " + on.machine + " are both on " + on.name + ".",
					Then: "They would be lost together, so the store may survive the loss of no disk. Replace these directories with disks of their own, one at a time."})
			}
		}
	}
	return all
}
