// Package report decides what a volume server tells which master, and when. It knows no clock, no connection and no disk: the
// volume server drives it, and so do the played ones of tools/scale.
//
// A server tells a leader everything only when that asks for it, and then what has changed. A heartbeat that gets no answer is
// followed by short ones that tell nothing of volumes, to each master in turn and ever more rarely, until a leader answers. So
// masters that look for a leader, or have more to do than they can, get little to read.
package report

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"time"

	"weed/internal/wire"
)

const (
	// Connections is how many a server has to a master, for heartbeats and configurations together. With more, a master that is
	// slow would get more to do, and run out of files.
	Connections = 1
	// RetryDelay is how soon the masters are tried again after none of them answered, at first.
	RetryDelay = 500 * time.Millisecond
	// minTimeout and MaxTimeout bound one heartbeat. It gets one pulse, so that a leader that hangs is left before its
	// successor takes this server for silent, and twice as long after each that was in vain, so that a leader that is only
	// slow gets to answer.
	minTimeout, MaxTimeout = time.Second, 10 * time.Second
)

// Reporter is the state of one server's reports. One goroutine uses it: Compose, send to Master within Timeout, then Answered
// or Missed, then wait for Wait.
type Reporter struct {
	configured  []string // masters
	masters     []string // in the order to try, the last that answered first
	incarnation uint64
	sequence    uint64

	// taken is what a leader has taken in up to the heartbeat since; 0 for nothing. unsure are the copies of which later
	// heartbeats told, that may have been taken in as well. All are in order of their ids.
	taken  []wire.VolumeInfo
	since  uint64
	unsure map[uint32]struct{}

	now    []wire.VolumeInfo // what there was when the last heartbeat was composed
	kind   kind              // of the next one
	packed bool              // in the form that costs the master less, which it knows
	wish   time.Duration     // pulse as configured
	pulse  time.Duration     // what the master asks for, wish at most
	out    time.Duration     // timeout of the next one
	wait   time.Duration
	size   size // of the cluster
	stayed bool // see Stays
	missed int  // heartbeats in a row that no master has taken
	// followed and resent say that a heartbeat was sent at once because a master named another one, or asked for more. Each
	// happens once until something is taken in: there may be masters that name each other, or never have enough.
	followed, resent bool
}

// kind is how much a heartbeat tells of the copies.
type kind uint8

const (
	nothing kind = iota // no leader is known that this server is known to
	changes             // since what was taken in
	everything
)

// size is what a server knows of how many there are.
type size uint8

const (
	unknown size = iota
	small
	large
)

// New returns the state of a server that has told nobody anything.
func New(masters []string, pulse time.Duration) *Reporter {
	return &Reporter{configured: masters, masters: slices.Clone(masters), incarnation: rand.Uint64(), unsure: map[uint32]struct{}{},
		wish: pulse, pulse: pulse, out: timeout(pulse)}
}

func timeout(wish time.Duration) time.Duration { return min(max(wish, minTimeout), MaxTimeout) }

// Among says how many other servers this one was told to remember.
func (r *Reporter) Among(fellows int) {
	if r.size = small; fellows >= wire.FellowCount {
		r.size = large
	}
}

// Large reports whether there are so many servers that they must not all turn to a master at once.
func (r *Reporter) Large() bool { return r.size == large }

// Master returns where the next heartbeat goes.
func (r *Reporter) Master() string { return r.masters[0] }

// Path returns where the master takes the heartbeat that was composed last.
func (r *Reporter) Path() string {
	if r.kind == everything && r.packed && len(r.now) <= wire.MaxPacked {
		return wire.PathHeartbeatPacked
	}
	return wire.PathHeartbeat
}

// Timeout bounds the next heartbeat.
func (r *Reporter) Timeout() time.Duration { return r.out }

// Wait returns the time until the next heartbeat.
func (r *Reporter) Wait() time.Duration { return r.wait }

// Lost reports whether no leader is known to answer.
func (r *Reporter) Lost() bool { return r.missed > 0 || r.stayed }

// Incarnation tells the lives of a server apart.
func (r *Reporter) Incarnation() uint64 { return r.incarnation }

// Taken returns the copies that the leader knows of. It is not changed any more.
func (r *Reporter) Taken() []wire.VolumeInfo { return r.taken }

// Compose fills in what the next heartbeat tells, when the server has the copies of now, in order of their ids. It keeps now.
func (r *Reporter) Compose(hb *wire.Heartbeat, now []wire.VolumeInfo) {
	r.sequence++
	r.now = now
	hb.Incarnation, hb.Sequence, hb.Since, hb.Held = r.incarnation, r.sequence, r.since, len(now)
	switch r.kind {
	case everything:
		// If the answer is lost, nobody can say from what changes are to be counted.
		hb.Full, hb.Volumes, hb.Since, r.since = true, now, 0, 0
		if r.packed && len(now) <= wire.MaxPacked {
			hb.Volumes, hb.Packed = nil, wire.PackVolumes(nil, now)
		}
	case changes:
		r.compare(hb)
	}
}

// compare tells of the copies that are not as they were taken in, or may not be.
func (r *Reporter) compare(hb *wire.Heartbeat) {
	before, now := r.taken, r.now
	for len(before) > 0 || len(now) > 0 {
		switch {
		case len(before) == 0 || len(now) > 0 && now[0].ID < before[0].ID:
			hb.Volumes = append(hb.Volumes, now[0])
			now = now[1:]
		case len(now) == 0 || before[0].ID < now[0].ID:
			hb.Gone = append(hb.Gone, before[0].ID)
			before = before[1:]
		default:
			if _, unsure := r.unsure[now[0].ID]; unsure || now[0] != before[0] {
				hb.Volumes = append(hb.Volumes, now[0])
			}
			before, now = before[1:], now[1:]
		}
	}
	for id := range r.unsure {
		_, here := Find(r.now, id)
		if _, before := Find(r.taken, id); !here && !before {
			hb.Gone = append(hb.Gone, id)
		}
	}
	for i := range hb.Volumes {
		r.unsure[hb.Volumes[i].ID] = struct{}{}
	}
	for _, id := range hb.Gone {
		r.unsure[id] = struct{}{}
	}
}

// Find returns the copy of a volume among some in order of their ids.
func Find(copies []wire.VolumeInfo, id uint32) (*wire.VolumeInfo, bool) {
	i, ok := slices.BinarySearchFunc(copies, id, func(v wire.VolumeInfo, id uint32) int { return cmp.Compare(v.ID, id) })
	if !ok {
		return nil, false
	}
	return &copies[i], true
}

// Answered takes a master's answer. It is true when a leader knows all that there was.
func (r *Reporter) Answered(reply *wire.HeartbeatReply) bool {
	master := r.masters[0]
	r.pulse = r.wish
	if reply.PulseMillis > 0 {
		r.pulse = min(r.pulse, time.Duration(reply.PulseMillis)*time.Millisecond)
	}
	r.learn(reply.Masters)
	if reply.Leader != "" && reply.Leader != master {
		r.masters = slices.Insert(slices.DeleteFunc(r.masters, func(m string) bool { return m == reply.Leader }), 0, reply.Leader)
		r.kind = nothing
		r.hurry(&r.followed)
		return false
	}
	r.missed, r.stayed = 0, false
	if reply.Resend {
		r.packed = reply.Packed
		r.resend(reply.Later)
		return false
	}
	if r.kind == nothing { // it knows this server, as before
		r.kind = changes
		r.hurry(&r.resent)
		return false
	}
	r.taken, r.since, r.kind = r.now, r.sequence, changes
	r.out = timeout(r.pulse) // not before: a leader that was too slow for a full report would be again
	clear(r.unsure)
	r.followed, r.resent = false, false
	r.wait = r.pulse
	return true
}

// resend prepares a full heartbeat. If the leader wants it later, it hears meanwhile that this server is there.
func (r *Reporter) resend(later bool) {
	if later {
		r.kind, r.wait = nothing, r.pulse/4
		return
	}
	r.kind = everything
	r.hurry(&r.resent)
}

// hurry has the next heartbeat sent at once, unless that was done before for the same reason.
func (r *Reporter) hurry(done *bool) {
	if *done {
		r.wait = min(r.pulse, RetryDelay)
		r.followed, r.resent = false, false
		return
	}
	*done, r.wait = true, 0
}

// Stays is asked before Missed when a master is up and has no leader. It reports whether the server waits with that master instead,
// as those of a large cluster do once. If thousands went from master to master, these would have no time to elect a leader.
// The second time the server goes on: its master may be cut off from the others.
func (r *Reporter) Stays() bool {
	if r.size != large || r.stayed || r.kind == everything {
		return false
	}
	r.stayed, r.kind, r.wait = true, nothing, r.pulse/2+rand.N(r.pulse/2+1)
	r.followed, r.resent = false, false
	return true
}

// Missed notes that the master did not take the heartbeat. It is true when all have been tried since one did.
func (r *Reporter) Missed(timedOut bool) (all bool) {
	if timedOut {
		r.out = timeout(2 * r.out)
	}
	if r.kind == everything {
		r.sequence++ // the gap has a master ask for everything again that took this in
	}
	r.masters = append(r.masters[1:], r.masters[0])
	r.kind, r.wait, r.stayed = nothing, 0, false
	r.followed, r.resent = false, false
	r.missed++
	if r.missed%len(r.masters) != 0 {
		return false
	}
	// Each round of all masters is followed by a longer pause, of chance length: servers that lost their leader at one moment
	// are not to come back at one moment.
	longest := min(RetryDelay<<min(r.missed/len(r.masters)-1, 8), max(r.pulse, RetryDelay))
	if r.size == small { // they are no load, and a master that has lost its records must hear of them soon
		longest = RetryDelay
	}
	r.wait = min(r.pulse, longest/2+rand.N(longest/2+1))
	return true
}

// learn makes the masters to try, after the one that answered, those that it names, then those configured: the same master may
// be among these under another name.
func (r *Reporter) learn(masters []string) {
	if len(masters) == 0 {
		return
	}
	known := r.masters[:1:1]
	for _, m := range slices.Concat(masters, r.configured) {
		if !slices.Contains(known, m) {
			known = append(known, m)
		}
	}
	r.masters = known
}
