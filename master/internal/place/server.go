// Package place says where the pieces of volumes and sets may go: which schemes the servers allow, how far apart the pieces have to be, and
// which server is the best. It knows no unit, so its callers say which servers have the space. It has no clock and does no I/O.
package place

import (
	"slices"

	"weed/internal/cluster/space"
	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/state"
	"weed/topology"
)

// Presence says whether a server can be used.
type Presence uint8

const (
	Gone    Presence = iota // down for longer than the repair delay, or unknown
	Away                    // down, but expected back
	Unknown                 // up, but the leader lacks its current list of shards
	Ready
)

// Server is what decisions need to know of a volume server.
type Server struct {
	Name             state.ServerID
	Address          string
	DataCenter, Rack string
	Machine          string // within the rack; "" for a machine of its own
	Presence         Presence
	Codes            bool // it can hold shards
	Columns          bool // it can hold columns
	Outdated         bool // it lacks wire.Shards.Feeds
	Unlisted         bool // while it is Unknown, it has no earlier list that still counts
	Suspect          bool // it has just failed a put, or keeps failing to create columns. It gets no new set
	Draining         bool
	Paused           bool // its drain would be refused now
	Replaced         bool // it is down, and another server has its address
	Loss             node.Loss
	Slots, FreeSlots int
	Up               bool        // it has reported, or a new leader still expects its report
	Free             space.Free  // without the claims of jobs
	Disks            []wire.Disk // as it has last reported them
}

// Resembles reports whether a server has kept its place and its state. It ignores that a list is unknown for a moment after each change.
func (s *Server) Resembles(other *Server) bool {
	return s.Location() == other.Location() && min(s.Presence, Unknown) == min(other.Presence, Unknown) && s.Draining == other.Draining &&
		s.Paused == other.Paused && s.Up == other.Up && s.Unlisted == other.Unlisted
}

// Location converts a server for package topology.
func (s *Server) Location() topology.Location {
	return topology.Location{Name: string(s.Name), URL: s.Address, DataCenter: s.DataCenter, Rack: s.Rack, Machine: s.Machine}
}

// WorkingDisks counts the disks that can take part in a job. A server that reports none counts as one disk.
func (s *Server) WorkingDisks() (n int) {
	for i := range s.Disks {
		if !s.Disks[i].IsBroken() && s.Disks[i].Use == "" {
			n++
		}
	}
	return max(n, 1)
}

// IsBroken reports whether all disks of a server are out of service.
func (s *Server) IsBroken() bool {
	return len(s.Disks) > 0 && !slices.ContainsFunc(s.Disks, func(d wire.Disk) bool { return !d.IsBroken() && d.Use != wire.DiskForgotten })
}

// IsForgotten reports whether an operator has given up all disks of a server, or has put another server in its place.
func (s *Server) IsForgotten() bool {
	return s.Replaced || s.Loss != node.NotLost || len(s.Disks) > 0 && !slices.ContainsFunc(s.Disks, func(d wire.Disk) bool { return d.Use != wire.DiskForgotten })
}

// IsInPlaceOf reports whether a server is a recorded holder, or runs on the empty disk that has replaced it.
func (s *Server) IsInPlaceOf(holder *Server) bool {
	return s.Name == holder.Name || holder.IsEmptied() && s.Address == holder.Address
}

// IsEmptied reports whether an empty disk has replaced a server. The masters plan with such a server only until its pieces are rebuilt.
func (s *Server) IsEmptied() bool { return s.Loss == node.Emptied }

// IsHeld reports whether a server keeps its removed files, and has the space for only a few more volumes.
func (s *Server) IsHeld() bool {
	const fewVolumes = 4
	return s.Free.Unfreed.Bytes > 0 && s.Free.Spare < fewVolumes*s.Free.Volume
}

// TotalBytes returns the size of its disks.
func (s *Server) TotalBytes() (sum uint64) {
	for i := range s.Disks {
		sum += s.Disks[i].TotalBytes
	}
	return sum
}

// A Site is a rack, or without a rack a data center.
type Site struct{ DataCenter, Rack string }

// Site returns the server's rack.
func (s *Server) Site() Site { return Site{s.DataCenter, s.Rack} }

// Machine identifies a machine. A server that names none is a machine of its own.
type Machine struct {
	site   Site
	name   string
	server state.ServerID
}

// MachineOf returns the server's machine.
func (s *Server) MachineOf() Machine {
	if s.Machine == "" {
		return Machine{server: s.Name}
	}
	return Machine{site: s.Site(), name: s.Machine}
}
