package allocate

import (
	"errors"
	"slices"
	"strings"

	"weed/internal/blob"
	"weed/internal/http/httpx"
	"weed/master/internal/node"
	"weed/topology"
)

// RenderTarget renders the part of an assign's response that follows the fid. That part is the same for every fid of the volume. The count
// and the closing brace follow it.
func RenderTarget(t *topology.Target) []byte {
	b := httpx.AppendString([]byte(`","url":`), t.Locations[0].URL)
	b = httpx.AppendString(append(b, `,"publicUrl":`...), t.Locations[0].PublicURL)
	return append(b, `,"count":`...)
}

// Assignment is Count consecutive fids in one volume, with one cookie.
type Assignment struct {
	Target *topology.Target
	first  blob.Key
	cookie blob.Cookie
	Count  uint64
}

// FID returns the first fid.
func (a *Assignment) FID() blob.FileID {
	return blob.FileID{Volume: a.Target.ID, Key: a.first, Cookie: a.cookie}
}

// AssignTo takes keys for blobs in a volume that was picked before. The order matters: keys that are taken after a volume became known are
// higher than all keys in that volume. After ErrReclaimed the caller picks another volume.
func (al *Controller) AssignTo(target *topology.Target, count uint64) (Assignment, error) {
	if err := al.recovery.StayClear(); err != nil {
		return Assignment{}, err
	}
	first, err := al.keys.Take(count)
	if err != nil {
		return Assignment{}, err
	}
	if !al.assignments.note(target.ID, al.term.Now()) {
		return Assignment{}, ErrReclaimed
	}
	al.term.Metrics.Assigned.Add(float64(count))
	return Assignment{Target: target, first: first, cookie: al.cookies.next(), Count: count}, nil
}

// Pick returns a volume for the wish. If there is none, it creates volumes, or returns ErrNoWritable if grow is false.
func (al *Controller) Pick(w Wish, grow bool) (*topology.Target, error) {
	target, err := al.term.Tree.Pick(w.Key, w.Pref)
	if err != nil && al.term.Filling.Load() { // a matching volume may not be in the topology yet
		return nil, node.ErrNoLeader
	}
	if err == nil || !grow || !errors.Is(err, topology.ErrNoWritable) && !al.term.Warming() {
		return target, err
	}
	late := al.missesLateServer() // it may be back when the growth has failed
	target, err = al.pickGrown(w.Clone())
	return target, blameLateServers(err, late || al.missesLateServer())
}

// Wish is what a request requires of the volume for its blobs. The strings point into the request's memory.
type Wish struct {
	Count uint64
	Key   topology.LayoutKey
	Pref  topology.Preference
	Near  topology.Near // only a preference
	// NearDataCenter is where the client is. It is only a preference, too.
	NearDataCenter string
}

// Clone returns a wish that outlives its request.
func (w Wish) Clone() Wish {
	for _, s := range []*string{&w.Key.Collection, &w.Pref.DataCenter, &w.Pref.Rack, &w.Pref.DataNode, &w.Near.Name, &w.NearDataCenter} {
		*s = strings.Clone(*s)
	}
	return w
}

// GoesElsewhere reports whether a client should abandon its put to a volume on a server, and ask for a new fid.
func (al *Controller) GoesElsewhere(w Wish, id blob.VolumeID, server string) bool {
	members, _, _ := al.term.Tree.Lookup(id, nil)
	v, known := al.term.Machine.Volume(id)
	isServer := func(at *topology.Location) bool { return at.URL == server || at.PublicURL == server }
	if known && len(members) < len(v.Members) || !slices.ContainsFunc(members, isServer) {
		// The put waits for a member that is known to be down. Or the client has kept its fids for a while, and the server has been excluded since.
		_, err := al.Pick(w, true)
		return err == nil
	}
	al.Listen(members)
	return al.HasBetter(w, members)
}
