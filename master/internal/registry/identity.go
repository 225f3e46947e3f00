package registry

import (
	"cmp"
	"fmt"
	"slices"
	"sync"
	"time"

	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/internal/term"
	"weed/topology"
)

// MaxFormer bounds the earlier incarnations of a server that are remembered.
const MaxFormer = 4

// identities distinguish a restarted server from two servers that report the same address. After a restart the earlier process sends nothing
// more, except for heartbeats in flight. With two servers, both keep reporting: the supposedly earlier incarnation responds when it is asked
// for a full report.
type identities struct {
	mu     sync.Mutex
	byName map[string]*identity
}

// identity holds the processes that have reported one address.
type identity struct {
	process
	seen   time.Time // time of the last heartbeat
	former []process // earlier processes, the latest last
	// disputedUntil is three heartbeat intervals after another process was last refused the address. Until then all other processes are
	// refused, as long as the current process keeps reporting.
	disputedUntil time.Time
}

// process is one incarnation that reports an address.
type process struct {
	incarnation uint64
	shown       evidence // by its last full heartbeat
	asked       uint64   // the heartbeat on which a former incarnation was asked for everything; 0 for none
}

// verdict is the decision on a heartbeat.
type verdict int

const (
	believed verdict = iota
	asked            // not accepted: the sender must send a full report
	refused          // another server has the address
)

// judge decides on a heartbeat. shown counts only in a full heartbeat. found is true when
// the heartbeat first reveals that there are two servers.
func (ids *identities) judge(hb *wire.Heartbeat, shown evidence, now time.Time, patience time.Duration) (v verdict, found bool) {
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
		return believed, false // a goodbye from another process has no effect
	case id != nil && id.incarnation == hb.Incarnation:
		id.seen = now
		if hb.Full {
			id.shown = shown
		}
		return believed, false
	case id == nil || now.Sub(id.seen) >= patience:
		ids.byName[hb.URL] = &identity{process: processOf(hb, shown), seen: now}
		return believed, false
	case now.Before(id.disputedUntil):
		id.disputedUntil = now.Add(patience)
		return refused, false
	}
	i := slices.IndexFunc(id.former, func(l process) bool { return l.incarnation == hb.Incarnation })
	if i < 0 {
		id.follow(processOf(hb, shown), now)
		return believed, false
	}
	if earlier := &id.former[i]; earlier.asked == 0 || hb.Sequence <= earlier.asked || !hb.Full {
		if earlier.asked == 0 {
			earlier.asked = hb.Sequence
		}
		return asked, false
	}
	id.disputedUntil = now.Add(patience)
	if id.shown > shown { // the wrong server reported first, as may happen after a change of leader
		return refused, true
	}
	id.former, id.process, id.seen = nil, processOf(hb, shown), now
	return believed, true
}

func processOf(hb *wire.Heartbeat, shown evidence) process {
	return process{incarnation: hb.Incarnation, shown: shown}
}

// follow makes another process the current process.
func (id *identity) follow(next process, now time.Time) {
	id.former = append(id.former, process{incarnation: id.incarnation, shown: id.shown})
	if len(id.former) > MaxFormer {
		id.former = id.former[1:]
	}
	id.process, id.seen = next, now
}

// identify judges a heartbeat. The error is ErrTwoServers.
func (rg *Controller) identify(hb *wire.Heartbeat) (v verdict, err error) {
	patience := term.SilentPulses * rg.term.Cfg.Pulse
	v, found := rg.identities.judge(hb, rg.evidenceOf(hb), rg.term.Now(), patience)
	if found {
		rg.term.Log.Error("two volume servers report as one address: one of them is refused", "server", cmp.Or(hb.Address, hb.URL),
			"do", "give each its own -ip and -port")
	}
	if v == refused {
		return v, fmt.Errorf("%w %s: give each volume server its own -ip and -port. If the other one has just been stopped, this server is accepted %s after that", node.ErrTwoServers, cmp.Or(hb.Address, hb.URL), patience)
	}
	return v, nil
}

// warnOfSharing logs a warning if two servers have the same public address.
func (rg *Controller) warnOfSharing(at *topology.Location) {
	if other := rg.term.Tree.Sharing(at); other != nil {
		rg.term.Log.Warn("two volume servers have one public address: clients find only one of them", "server", at.URL,
			"publicUrl", at.PublicURL, "other", other.URL, "otherPublicUrl", other.PublicURL, "do", "give each its own -publicUrl")
	}
}
