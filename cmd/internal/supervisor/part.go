package supervisor

import (
	"context"
	"encoding/json"
	"os"

	"weed/cmd/internal/child"
	"weed/cmd/internal/diskset"
	"weed/internal/wire"
)

// A Part is what one child runs: the volume server of a disk, or a seat.
type Part struct {
	Machine      string
	Secret       string // "" if the flags give it
	Seats        int    // of the machine
	Ordinal      int    // of the disk's path
	Disk         string
	SharedDevice string    // that another disk also uses, or ""
	Seat         *SeatPart // nil for a volume server
}

// Role returns the kind of server that a part is.
func (p *Part) Role() string {
	if p.Seat != nil {
		return wire.RoleMaster
	}
	return wire.RoleVolume
}

// A SeatPart is a seat with its place among the seats of the machine.
type SeatPart struct {
	diskset.Seat
	Number int
}

// What a seat says to its parent.
const (
	seatRetired       = iota + 1 // another directory has taken its place, so the seat needs an empty one
	seatHasLeft                  // the parent has poked it, and the metadata group goes on without it
	seatIsCopy                   // the original of its directory is running
	seatNamesOriginal            // its directory was detached, and -peers names the original
)

// ReadPart returns the part that this process is, if it is a child.
func ReadPart() (me Part, isChild bool) {
	return me, json.Unmarshal([]byte(os.Getenv(child.Variable)), &me) == nil && me.Seats > 0
}

// SayRetired tells the supervisor that another directory has taken the place of this child's seat.
func SayRetired(parent *child.Parent) { parent.Say(seatRetired) }

// LeaveWhenAsked calls leave each time that the supervisor asks this child's seat to leave the metadata group, until ctx ends.
func LeaveWhenAsked(ctx context.Context, parent *child.Parent, leave func(context.Context) error) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-parent.Poked:
		}
		if leave(ctx) == nil {
			parent.Say(seatHasLeft)
		}
	}
}
