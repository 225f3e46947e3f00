package registry

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"strings"
	"syscall"
	"time"

	"weed/client"
	"weed/internal/cluster/clusterid"
	"weed/internal/security/trust"
	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/internal/term"
	"weed/master/state"
	"weed/topology"
)

// refusal says why a volume server is not accepted. The server's operator reads the text.
type refusal string

func (r refusal) Error() string { return string(r) }

// Is gives a refusal the same response as ErrTwoServers.
func (refusal) Is(target error) bool { return target == node.ErrTwoServers }

// copied says that the directories of a volume server are a copy of the directories of a running server.
type copied struct{ of string }

func (copied) Error() string {
	return "the directories of this volume server are a copy of another server's directories"
}

// settle decides who and where a server is, before its report is accepted. Errors: refusal, *nameTaken, copied, and errors of a proposal.
func (rg *Controller) settle(hb *wire.Heartbeat) (resend bool, err error) {
	name, at := state.ServerID(hb.URL), cmp.Or(hb.Address, hb.URL)
	if name == "" || hb.Leaving {
		return false, nil
	}
	if _, _, err := net.SplitHostPort(hb.Address); err != nil && hb.Address != "" {
		return false, fmt.Errorf("%w: address %.300q: %w", topology.ErrBadHeartbeat, hb.Address, err)
	}
	if len(hb.URL) > state.MaxTextBytes || len(hb.Identity) > state.MaxTextBytes {
		return false, fmt.Errorf("%w: its name or its id is too long", topology.ErrBadHeartbeat)
	}
	owns, resend, err := rg.settleName(hb, at)
	if err == nil && !resend {
		resend, err = rg.settlePlace(hb, at)
	}
	if owns && err == nil {
		rg.term.Owners.Set(name, hb.Identity)
	}
	return resend, err
}

// settlePlace only reads the records, unless the server has moved or another server is on record at its address.
func (rg *Controller) settlePlace(hb *wire.Heartbeat, at string) (resend bool, err error) {
	name, places := state.ServerID(hb.URL), rg.term.Machine.Places()
	_, known := rg.term.Machine.Server(name)
	before := places.AddressOf(name)
	other := places.ServerAt(at)
	occupant, occupied := rg.term.Machine.Server(other)
	occupied = occupied && other != name && places.AddressOf(other) == at
	if before == at && !occupied {
		return false, nil
	}
	if !hb.Full {
		return true, nil // the checks below need the server's volumes
	}
	if occupied {
		if err := rg.checkPresent(hb, at, other); err != nil {
			return false, err
		}
	}
	if occupied && node.HasReported(occupant) && isNew(hb) && isEmpty(hb) && !known {
		if err := rg.term.RecordLoss(rg.term.Ctx, *occupant, node.Emptied); err != nil {
			return false, err
		}
		rg.term.Log.Info("a new, empty directory has replaced a volume server", "server", at)
	}
	if before == at {
		return false, nil // the record of the new server takes the address
	}
	if known {
		if err := rg.checkMoved(hb, before); err != nil {
			return false, err
		}
	}
	if lacking := rg.mastersWithoutPlaces(); len(lacking) > 0 {
		return false, refusal(fmt.Sprintf("this volume server was at %s before, and its new address can't be recorded yet: upgrade the masters %s, or remove them with "+
			"cluster.remove if they are gone", before, strings.Join(lacking, ", ")))
	}
	if err := rg.recordPlace(hb, before, at); err != nil {
		return false, err
	}
	// A new record begins at the address that is its name, and has taken that address from the server that is there now.
	if there := places.ServerAt(hb.URL); !known && there != name && rg.term.AddressOf(there) == state.Nowhere {
		_, err = node.Propose(rg.term.Ctx, rg.term.Store, state.SetPlace(there, places.Of[there]))
	}
	return false, err
}

// mastersWithoutPlaces returns the masters that may not be able to record a place.
func (rg *Controller) mastersWithoutPlaces() []string {
	if len(rg.term.Machine.Places().Of) > 0 { // all masters knew the command when it was first used
		return nil
	}
	return rg.term.MastersLacking(state.SetPlaceKind)
}

// recordPlace records that a server is at another address.
func (rg *Controller) recordPlace(hb *wire.Heartbeat, before, at string) error {
	name := state.ServerID(hb.URL)
	err := state.ErrNoServer
	for tries := 0; tries < 3 && errors.Is(err, state.ErrNoServer); tries++ { // ForgetServers may remove the record in between
		if err := rg.putServer(hb); err != nil {
			return err
		}
		_, err = node.Propose(rg.term.Ctx, rg.term.Store, state.SetPlace(name, state.Place{Address: at, Identity: hb.Identity}))
	}
	if err != nil {
		return fmt.Errorf("record that server %s is at %s: %w", before, at, err)
	}
	view := rg.term.Machine.View()
	if from := cmp.Or(strings.TrimPrefix(before, state.Nowhere), hb.URL); from != at {
		rg.term.Log.Info("a volume server has moved", "from", from, "to", at, "volumes", view.VolumeCountOn(name))
	}
	peers := map[state.ServerID]bool{}
	for v := range view.VolumesOn(name) {
		for _, member := range v.Members {
			if member != name && rg.term.Tree.Serves(string(member)) {
				peers[member] = true
			}
		}
	}
	for peer := range peers { // trigger their heartbeats, whose responses carry the new address
		rg.term.Jobs.Start(func() { _ = rg.term.Order(string(peer), wire.PathVolumeReport, struct{}{}, nil) })
	}
	return nil
}

// checkPresent handles an address for which another server is on record. It refuses the sender unless the sender responds at that address,
// or nothing responds there and the other server is down.
func (rg *Controller) checkPresent(hb *wire.Heartbeat, at string, other state.ServerID) error {
	who, answered, _ := rg.whoIsAt(at)
	switch {
	case answered && who.Identity == hb.Identity && (hb.Identity == "" || who.Incarnation == hb.Incarnation):
		return nil
	case !answered && !rg.term.Tree.Serves(string(other)):
		return nil
	}
	return fmt.Errorf("%w %s: give each volume server its own -ip and -port", node.ErrTwoServers, at)
}

// checkMoved finds out whether a server has left its former address. If a server with the same directories responds there, the sender is a
// clone. If another server responds, or the connection is refused, the sender has moved. Without any response, the former address stays
// valid until the usual heartbeat timeout.
func (rg *Controller) checkMoved(hb *wire.Heartbeat, before string) error {
	who, answered, refused := rg.whoIsAt(before)
	switch {
	case answered && who.Identity != "" && who.Identity == hb.Identity && who.Incarnation != hb.Incarnation:
		return copied{of: before}
	case answered, refused, before == state.Nowhere, !rg.term.Tree.Serves(hb.URL):
		return nil
	}
	return refusal(fmt.Sprintf("this volume server was at %s before, where nothing responds: it is accepted when that address has been silent for %s", before, term.SilentPulses*rg.term.Cfg.Pulse))
}

// whoIsAt asks which volume server is at an address. answered is true for any response, even from something that is not a volume server.
// refused is true if nothing listens there, or only a program without the secret.
func (rg *Controller) whoIsAt(address string) (who wire.ServerIdentity, answered, refused bool) {
	if address == state.Nowhere {
		return who, false, false
	}
	ctx, cancel := rg.term.Clock.WithTimeout(rg.term.Ctx, address, min(max(rg.term.Cfg.Pulse/2, 100*time.Millisecond), time.Second))
	defer cancel()
	err := rg.term.Probes.GetJSON(ctx, address, wire.PathIdentity, &who)
	var status *client.StatusError
	return who, err == nil || errors.As(err, &status) || errors.As(err, new(*clusterid.StrangerError)), errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, trust.ErrStranger) || errors.Is(err, trust.ErrOpen)
}
