package allocate

import (
	"errors"
	"fmt"
	"slices"

	"weed/master/internal/node"
	"weed/master/internal/term"
	"weed/topology"
)

// ErrLate says that no volume is writable while servers are slow or stand still. Clients wait for that, but not for a store that is full.
var ErrLate = errors.New("volume servers are late")

// noteFailure takes the outcome of a probe. A success changes nothing, because the server takes new volumes only a moment later.
func (al *Controller) noteFailure(at *topology.Location, err error) {
	if err != nil {
		al.term.Late.Note(at.Name, term.IsTimeout(err), al.term.Clock.Now())
	}
}

// missesLateServer reports whether a server gets no new volumes only because it was late.
func (al *Controller) missesLateServer() bool {
	return slices.ContainsFunc(al.term.Late.Recent(al.term.Clock.Now()), func(name string) bool {
		return !al.term.Tree.Serves(name) || al.reaches.fails(name) || al.suspects.among([]*topology.Location{{Name: name}}) > 0
	})
}

// blameLateServers adds ErrLate to the error of a growth that late servers explain. missed is from missesLateServer.
func blameLateServers(err error, missed bool) error {
	lacking := errors.Is(err, topology.ErrNoFreeSlots) || errors.Is(err, topology.ErrCannotPlace) || errors.Is(err, topology.ErrNoWritable)
	if missed && lacking || errors.Is(err, node.ErrOrder) && term.IsTimeout(err) {
		return fmt.Errorf("%w: %w", ErrLate, err)
	}
	return err
}
