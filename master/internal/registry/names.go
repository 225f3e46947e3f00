package registry

import (
	"fmt"
	"net"
	"slices"
	"strings"

	"weed/internal/blob"
	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/state"
)

// A name has one owner: the random id of a server's directories. Other directories get another name. The owner is
//   - the id in the server's place, if the server has moved
//   - otherwise the id in node.Owners
//   - the directory whose copies have the recorded epochs, if that entry is missing or stale, as it is after a time with 0.7.0

// nameTaken says that the name of a volume server belongs to other directories.
type nameTaken struct{ instead string }

func (nameTaken) Error() string { return "the name of this volume server belongs to another server" }

// evidence is how well the copies in a full heartbeat agree with the records of the sender's name.
type evidence int

const (
	outdated     evidence = iota // the name has left a group and joined it again, without the sender's copy
	lacking                      // the sender has none of the recorded copies
	inconclusive                 // nothing is on record that could tell two directories apart
	partial
	complete
)

func (rg *Controller) evidenceOf(hb *wire.Heartbeat) evidence {
	if !hb.Full {
		return inconclusive
	}
	name, view := state.ServerID(hb.URL), rg.term.Machine.View()
	copies, columns := 0, 0
	for i := range hb.Volumes {
		info := &hb.Volumes[i]
		switch v, ok := rg.term.VolumeOrColumn(blob.VolumeID(info.ID)); {
		case !ok || !slices.Contains(v.Members, name):
		case info.Column.Set != 0:
			columns++
		case len(v.Members) > 1 && info.CopyEpoch > 0 && info.CopyEpoch+1 < v.Epoch: // a member may have missed the last change
			return outdated
		default:
			copies++
		}
	}
	// Columns and shards have no epochs, and are rebuilt under the same name. So they never prove that the sender is the owner.
	switch recorded := view.VolumeCountOn(name); {
	case copies > 0 && copies >= recorded:
		return complete
	case copies > 0:
		return partial
	case recorded > 0, columns == 0 && view.ColumnCountOn(name) > 0, isEmpty(hb) && view.ShardCountOn(name) > 0:
		return lacking
	}
	return inconclusive
}

// isEmpty reports whether a full heartbeat shows that its sender stores nothing.
func isEmpty(hb *wire.Heartbeat) bool {
	return len(hb.Volumes)+len(hb.Unserved) == 0 && !slices.ContainsFunc(hb.Disks, func(d wire.Disk) bool { return d.Shards > 0 || d.IsBroken() })
}

// isNew reports whether no leader has accepted the sender's directories yet. Each server stores a list of peers then.
func isNew(hb *wire.Heartbeat) bool { return hb.Fellows == 0 }

// settleName decides whether the sender may have its name. owns is false if the sender may only use the name until its owner reports.
// Errors: refusal, *nameTaken, ErrTwoServers.
func (rg *Controller) settleName(hb *wire.Heartbeat, at string) (owns, resend bool, _ error) {
	name, places := state.ServerID(hb.URL), rg.term.Machine.Places()
	before, placed := places.AddressOf(name), places.Of[name].Identity
	switch s, known := rg.term.Machine.Server(name); {
	case placed != "" && placed != hb.Identity:
		return false, false, otherName(hb, at, before)
	case hb.Identity == "": // the first release
		return false, false, nil
	case placed != "", !known, !node.HasReported(s): // an empty server may take an awaited name, and so end the wait
		return hb.Full, false, nil
	}
	owner := rg.term.Owners.Of(name)
	switch {
	case before == at && (owner == hb.Identity || owner == "" && !hb.Full):
		return false, false, nil
	case !hb.Full:
		return false, true, nil
	case before == at:
		owns, err := rg.claimInPlace(hb, at, owner)
		return owns, false, err
	case !rg.bringsName(hb, before, owner):
		return false, false, otherName(hb, at, before)
	}
	return true, false, nil
}

// claimInPlace decides on directories that are at the recorded address of their name, and are not known as its owner.
func (rg *Controller) claimInPlace(hb *wire.Heartbeat, at, owner string) (owns bool, _ error) {
	shown, blank := rg.evidenceOf(hb), isNew(hb) && isEmpty(hb)
	switch {
	case owner == "" && (!blank || shown == inconclusive && !rg.term.Tree.Draining(hb.URL)):
		return shown >= inconclusive, nil
	case shown >= partial: // the entry is stale
	case isNew(hb) && !blank: // files that have come without their dot files
	case len(rg.mastersWithoutPlaces()) > 0: // another name can't be recorded, and a repair must not wait for a master
	default:
		return false, otherName(hb, at, at)
	}
	return true, rg.checkPresent(hb, at, state.ServerID(hb.URL))
}

// bringsName reports whether directories keep a name that is on record at another address.
func (rg *Controller) bringsName(hb *wire.Heartbeat, before, owner string) bool {
	switch shown := rg.evidenceOf(hb); {
	case owner == hb.Identity:
		return shown != outdated
	case owner == "":
		return shown >= inconclusive && (!isNew(hb) || !isEmpty(hb) || hb.Address != "")
	case shown != complete:
		return false
	}
	// The entry seems stale. It is not if that owner runs, and has copies under the name too.
	if who, _, _ := rg.whoIsAt(before); who.Identity != owner {
		return true
	}
	return !slices.ContainsFunc(hb.Volumes, func(info wire.VolumeInfo) bool { return rg.term.Tree.Presence(blob.VolumeID(info.ID), hb.URL).Holds })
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
