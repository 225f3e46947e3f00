package registry

import (
	"cmp"
	"fmt"
	"slices"
	"sync"
	"time"

	"weed/internal/blob"
	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/internal/term"
	"weed/master/state"
	"weed/topology"
)

// MaxFormer bounds the earlier incarnations of a server that are remembered.
const MaxFormer = 4

// identities tell a server that was restarted from two servers that report as one address. After a restart the earlier
// process is heard of no more, except for what was under way. Of two processes each goes on: the one that was taken for an
// earlier incarnation answers when it is asked to send everything.
type identities struct {
	mu     sync.Mutex
	byName map[string]*identity
}

// identity is who reports as an address.
type identity struct {
	life
	seen   time.Time // when it was heard of last
	former []life    // those that it has followed, the last one last
	// disputedUntil ends three pulses after another process was refused the address: until then any other is, as
	// long as the present one is heard of.
	disputedUntil time.Time
}

// life is one process that reports as an address.
type life struct {
	incarnation uint64
	identity    string // of its directories
	holds       int    // copies that the records name, in its last full heartbeat
	asked       uint64 // the heartbeat on which a former incarnation was asked for everything; 0 for none
}

// verdict is what becomes of a heartbeat.
type verdict int

const (
	believed verdict = iota
	asked            // it is not accepted: its sender has to send everything
	refused          // another server has the address
)

// judge decides on a heartbeat of a server that holds so many copies on record, which counts for full ones. found
// is true when it shows for the first time that there are two servers.
func (ids *identities) judge(hb *wire.Heartbeat, holds int, now time.Time, patience time.Duration) (v verdict, found bool) {
	ids.mu.Lock()
	defer ids.mu.Unlock()
	if ids.byName == nil {
		ids.byName = map[string]*identity{}
	}
	id := ids.byName[hb.URL]
	switch {
	case hb.Leaving:
		if id != nil && id.incarnation == hb.Incarnation {
			delete(ids.byName, hb.URL)
		}
		return believed, false // a goodbye of another process does nothing
	case id != nil && id.incarnation == hb.Incarnation:
		id.seen = now
		if hb.Full {
			id.holds = holds
		}
		return believed, false
	case id == nil || now.Sub(id.seen) >= patience:
		ids.byName[hb.URL] = &identity{life: lifeOf(hb, holds), seen: now}
		return believed, false
	case now.Before(id.disputedUntil):
		id.disputedUntil = now.Add(patience)
		return refused, false
	}
	i := slices.IndexFunc(id.former, func(l life) bool { return l.incarnation == hb.Incarnation })
	if i < 0 {
		id.follow(lifeOf(hb, holds), now)
		return believed, false
	}
	if earlier := &id.former[i]; earlier.asked == 0 || hb.Sequence <= earlier.asked || !hb.Full {
		if earlier.asked == 0 {
			earlier.asked = hb.Sequence
		}
		return asked, false
	}
	id.disputedUntil = now.Add(patience)
	if id.holds > holds { // the address came to the wrong one first, as it may after a change of leaders
		return refused, true
	}
	id.former, id.life, id.seen = nil, lifeOf(hb, holds), now
	return believed, true
}

func lifeOf(hb *wire.Heartbeat, holds int) life {
	return life{incarnation: hb.Incarnation, identity: hb.Identity, holds: holds}
}

// hasRival reports whether a server with other directories was heard of lately under the name of a heartbeat.
func (ids *identities) hasRival(hb *wire.Heartbeat, now time.Time, patience time.Duration) bool {
	ids.mu.Lock()
	defer ids.mu.Unlock()
	id := ids.byName[hb.URL]
	return id != nil && id.identity != hb.Identity && now.Sub(id.seen) < patience
}

// follow makes another process the present one.
func (id *identity) follow(next life, now time.Time) {
	id.former = append(id.former, life{incarnation: id.incarnation, identity: id.identity, holds: id.holds})
	if len(id.former) > MaxFormer {
		id.former = id.former[1:]
	}
	id.life, id.seen = next, now
}

// identify judges a heartbeat. The error is ErrTwoServers.
func (rg *Controller) identify(hb *wire.Heartbeat) (v verdict, err error) {
	patience := term.SilentPulses * rg.term.Cfg.Pulse
	v, found := rg.identities.judge(hb, rg.holdsOnRecord(hb), rg.term.Now(), patience)
	if found {
		rg.term.Log.Error("two volume servers report as one address: one of them is refused", "server", cmp.Or(hb.Address, hb.URL),
			"do", "give each its own -ip and -port")
	}
	if v == refused {
		return v, fmt.Errorf("%w %s: give each volume server its own -ip and -port. If the other one has just been stopped, "+
			"this one is taken in %s after that", node.ErrTwoServers, cmp.Or(hb.Address, hb.URL), patience)
	}
	return v, nil
}

// holdsOnRecord counts the copies of a full heartbeat that its server holds according to the records.
func (rg *Controller) holdsOnRecord(hb *wire.Heartbeat) (n int) {
	if !hb.Full {
		return 0
	}
	for i := range hb.Volumes {
		v, ok := rg.term.Machine.Volume(blob.VolumeID(hb.Volumes[i].ID))
		if ok && slices.Contains(v.Members, state.ServerID(hb.URL)) {
			n++
		}
	}
	return n
}

// warnOfSharing tells the log when clients are sent to one address for two servers.
func (rg *Controller) warnOfSharing(at *topology.Location) {
	if other := rg.term.Tree.Sharing(at); other != nil {
		rg.term.Log.Warn("two volume servers have one public address: clients find only one of them", "server", at.URL,
			"publicUrl", at.PublicURL, "other", other.URL, "otherPublicUrl", other.PublicURL, "do", "give each its own -publicUrl")
	}
}
