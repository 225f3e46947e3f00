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

// nameTaken says that the name of a volume server belongs to another server, which runs elsewhere.
type nameTaken struct{ instead string }

func (nameTaken) Error() string { return "the name of this volume server belongs to another server" }

// copied says that the directories of a volume server are a copy of the directories of a running server.
type copied struct{ of string }

func (copied) Error() string {
	return "the directories of this volume server are a copy of another server's directories"
}

// settlePlace decides where a server is, before its report is accepted. That only reads the records, unless the server has moved or another
// server is on record at its address. Errors: refusal, *nameTaken, copied, and errors of a proposal.
func (rg *Controller) settlePlace(hb *wire.Heartbeat) (resend bool, err error) {
	name, at := state.ServerID(hb.URL), cmp.Or(hb.Address, hb.URL)
	if name == "" || hb.Leaving {
		return false, nil
	}
	if _, _, err := net.SplitHostPort(hb.Address); err != nil && hb.Address != "" {
		return false, fmt.Errorf("%w: address %.300q: %w", topology.ErrBadHeartbeat, hb.Address, err)
	}
	places := rg.term.Machine.Places()
	if owner := places.Of[name].Identity; owner != "" && owner != hb.Identity {
		return false, otherName(hb, at, places.AddressOf(name))
	}
	_, known := rg.term.Machine.Server(name)
	before := places.AddressOf(name)
	other := places.ServerAt(at)
	_, occupied := rg.term.Machine.Server(other)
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
	if before == at {
		return false, nil // the record of the new server takes the address
	}
	if known {
		if err := rg.checkMoved(hb, at, before); err != nil {
			return false, err
		}
	}
	if len(places.Of) == 0 { // else all masters knew the command when it was first used
		if lacking := rg.term.MastersLacking(state.SetPlaceKind); len(lacking) > 0 {
			return false, refusal(fmt.Sprintf("this volume server was at %s before, and its new address can't be recorded yet: upgrade the masters %s, or remove them with "+
				"cluster.remove if they are gone", before, strings.Join(lacking, ", ")))
		}
	}
	return false, rg.recordPlace(hb, before, at)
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
	rg.term.Log.Info("a volume server has moved", "from", before, "to", at, "volumes", view.VolumeCountOn(name))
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
func (rg *Controller) checkMoved(hb *wire.Heartbeat, at, before string) error {
	who, answered, refused := rg.whoIsAt(before)
	rival := answered && who.Name == hb.URL && who.Identity != hb.Identity ||
		rg.identities.hasRival(hb, rg.term.Now(), term.SilentPulses*rg.term.Cfg.Pulse)
	switch {
	case answered && who.Identity != "" && who.Identity == hb.Identity && who.Incarnation != hb.Incarnation:
		return copied{of: before}
	case rival && rg.term.Machine.View().VolumeCountOn(state.ServerID(hb.URL))+rg.term.Machine.View().ColumnCountOn(state.ServerID(hb.URL)) >= 2*rg.holdsOnRecord(hb):
		// Two servers have started under one address. The server that holds most of what is on record keeps the name.
		return otherName(hb, at, before)
	case rival, answered, refused, before == state.Nowhere, !rg.term.Tree.Serves(hb.URL):
		return nil
	}
	return refusal(fmt.Sprintf("this volume server was at %s before, where nothing responds: it is accepted when that address has been silent for %s", before, term.SilentPulses*rg.term.Cfg.Pulse))
}

// otherName tells a server to take another name, because its name belongs to the server at the address owner.
func otherName(hb *wire.Heartbeat, at, owner string) error {
	if hb.Identity == "" {
		return refusal(fmt.Sprintf("the address of this volume server is the name of another one, which is at %s now: upgrade this server, so that it chooses a new name", owner))
	}
	_, port, _ := net.SplitHostPort(at)
	id := strings.ToLower(hb.Identity[:min(len(hb.Identity), 12)])
	return &nameTaken{net.JoinHostPort("server-"+id, port)}
}

// whoIsAt asks which volume server is at an address. answered is true for any response, even from something that is not a volume server.
// refused is true if nothing listens there, or only a program without the secret.
func (rg *Controller) whoIsAt(address string) (who wire.ServerIdentity, answered, refused bool) {
	if address == state.Nowhere {
		return who, false, false
	}
	ctx, cancel := rg.term.Clock.WithTimeout(rg.term.Ctx, address, min(max(rg.term.Cfg.Pulse/2, 100*time.Millisecond), time.Second))
	defer cancel()
	err := rg.term.Client.GetJSON(ctx, address, wire.PathIdentity, &who)
	var status *client.StatusError
	return who, err == nil || errors.As(err, &status) || errors.As(err, new(*clusterid.StrangerError)), errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, trust.ErrStranger) || errors.Is(err, trust.ErrOpen)
}
