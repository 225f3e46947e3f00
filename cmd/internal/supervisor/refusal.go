package supervisor

import (
	"errors"

	"weed/cmd/internal/child"
	"weed/internal/cluster/clusterid"
	"weed/raftstore"
)

// ErrOriginalPeers ends a detached copy whose -peers name a machine of its original.
var ErrOriginalPeers = errors.New("-peers names a machine of the original of this detached copy: name only the machines of the copy")

// SayIfRefused tells the supervisor about an error of this child's seat that concerns the whole machine, and that no restart would correct.
func SayIfRefused(parent *child.Parent, err error) {
	switch {
	case errors.As(err, new(*raftstore.CopyError)):
		parent.Say(seatIsCopy)
	case errors.As(err, new(*raftstore.OriginalPeerError)):
		parent.Say(seatNamesOriginal)
	}
}

// noteRefusal keeps the last word of a child, if it is from SayIfRefused.
func (c *children) noteRefusal(word byte) {
	switch word {
	case seatIsCopy:
		c.refusal = &clusterid.CopyError{}
	case seatNamesOriginal:
		c.refusal = ErrOriginalPeers
	}
}
