package replication

import (
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"weed/internal/blob"
)

// Times are the durations of the protocol.
type Times struct {
	// Lease is how long a promise holds. Whoever holds one takes it to be shorter by a sixteenth, which is how
	// much clocks may go apart in that time.
	Lease Instant
}

func (t Times) margin() Instant { return t.Lease / 16 }

// touch is for how long after an ask that was granted two servers are in touch: one ask may be lost or late.
func (t Times) touch() Instant { return t.Lease / 2 }

// LeaseKind tells what a LeaseMessage is.
type LeaseKind uint8

// What servers tell each other about leases.
const (
	LeaseAsk     LeaseKind = iota + 1 // asks for a promise for the volumes of Hash, or of Claims if that is there
	LeaseAnswer                       // answers the ask of the same Seq
	LeaseRelease                      // the sender serves nothing any more and holds itself to no promise
)

// Claim says in which epoch the sender takes part in a volume whose members it and the receiver are.
type Claim struct {
	Volume blob.VolumeID `json:"volume"`
	Epoch  uint64        `json:"epoch"`
}

// LeaseMessage goes between two servers, for all the volumes that they share.
type LeaseMessage struct {
	Kind LeaseKind `json:"kind"`
	Life uint64    `json:"life"`           // of the sender: see NewLeases
	Seq  uint64    `json:"seq"`            // of an ask, and of its answer
	Hash uint64    `json:"hash,omitempty"` // of the claims
	// Listed says that Claims is there, though it may be empty.
	Listed bool    `json:"listed,omitempty"`
	Claims []Claim `json:"claims,omitempty"`
	// Granted is the promise; Except are the volumes to which it does not apply. Without Granted the claims
	// must be listed first.
	Granted bool            `json:"granted,omitempty"`
	Except  []blob.VolumeID `json:"except,omitempty"`
}

// Letter is a LeaseMessage to be sent.
type Letter struct {
	To      Server
	Message LeaseMessage
}

// Leases is what a server has promised to the others, and they to it: for Lease from the answer on, the one who
// promised asks for no configuration that leaves the other out, of any volume in which both take part in the same
// epoch. Methods may be called concurrently.
type Leases struct {
	times   Times
	started Instant
	life    uint64
	former  Server // see SetFormer
	limits  limits
	bugs    bugs
	// ticked is the time of the last Tick, and resumed the time of the last Tick that came late. Both are 0 before.
	ticked, resumed atomic.Int64
	// rounds counts the rounds of all groups. Their numbers ascend across restarts, because a frozen member may lead an epoch again.
	rounds atomic.Uint64

	mu    sync.Mutex // guards peers and all but granted of each
	peers map[Server]*pair
}

// pair is the relation to one other server.
type pair struct {
	granted atomic.Int64  // when the newest ask that was granted was made, 0 if none was
	life    atomic.Uint64 // the latest of the other that was heard of
	gone    atomic.Bool   // the other has said that it serves nothing any more
	bugs    bugs

	claims   map[blob.VolumeID]uint64
	hash     uint64
	seq      uint64
	asked    [8]ask // the latest, by Seq modulo their number
	lastAsk  Instant
	due      bool    // an ask is to be made at once
	list     bool    // the next ask lists the claims
	promised Instant // until when what was promised to the other holds
	released uint64  // life of the other that has ended
	lifeSeq  uint64  // seq when life was last raised

	isShared   bool    // two processes have had the other's name at once
	promisedTo uint64  // the life that got the last promise
	toEarlier  Instant // until when the promises to the lives before that hold
}

// bindsBeyond reports whether another process than this life may still rely on a promise.
func (p *pair) bindsBeyond(life uint64, now Instant) bool {
	return p.isShared && (now < p.toEarlier || life != p.promisedTo && now < p.promised)
}

// hear notes a life of the other server.
func (p *pair) hear(life uint64) {
	if life > p.life.Load() {
		p.life.Store(life)
		p.lifeSeq = p.seq
	}
}

type ask struct {
	seq uint64
	at  Instant
}

// NewLeases makes the leases of a server that starts now. The numbers of its lives ascend from start to start
// by more than it can make asks or begin rounds.
func NewLeases(life uint64, times Times, now Instant) *Leases {
	return &Leases{life: life, times: times, started: now, limits: defaultLimits, peers: map[Server]*pair{}}
}

func (l *Leases) pair(s Server) *pair {
	p := l.peers[s]
	if p == nil {
		p = &pair{claims: map[blob.VolumeID]uint64{}, seq: l.life, bugs: l.bugs}
		l.peers[s] = p
	}
	return p
}

// hashClaim mixes the bits of a claim; the hash of a set is the exclusive or.
func hashClaim(v blob.VolumeID, epoch uint64) uint64 {
	x := uint64(v)*0x9e3779b97f4a7c15 ^ epoch*0xc2b2ae3d27d4eb4f
	x ^= x >> 29
	x *= 0xbf58476d1ce4e5b9
	x ^= x >> 32
	x *= 0x94d049bb133111eb
	return x ^ x>>31
}

// claim notes that this server and another take part in an epoch of a volume; epoch 0 takes it back. It returns when the
// newest ask was made that the other has granted so far: later ones do not cover what was taken back.
func (l *Leases) claim(v blob.VolumeID, epoch uint64, with Server) (granted Instant) {
	l.mu.Lock()
	defer l.mu.Unlock()
	p := l.pair(with)
	old, had := p.claims[v]
	if had {
		p.hash ^= hashClaim(v, old)
		delete(p.claims, v)
	}
	if epoch != 0 {
		p.claims[v] = epoch
		p.hash ^= hashClaim(v, epoch)
		p.due = p.due || old != epoch
	}
	return Instant(p.granted.Load())
}

// Withdraw takes back all claims of a volume, for a group that can't be called any more.
func (l *Leases) Withdraw(v blob.VolumeID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, p := range l.peers {
		if epoch, had := p.claims[v]; had {
			p.hash ^= hashClaim(v, epoch)
			delete(p.claims, v)
		}
	}
}

// Resignation returns the message with which a member of an epoch asks the others to go on without it.
func (l *Leases) Resignation(epoch uint64) Message {
	return Message{Kind: MsgResign, Epoch: epoch, Life: l.life}
}

// alive notes that another server was heard of in a life: one that has said that it stops has started again.
func (l *Leases) alive(s Server, life uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	p := l.pair(s)
	p.hear(life)
	if life > p.released {
		p.gone.Store(false)
	}
}

// with returns the pair of a server, for reads without the lock.
func (l *Leases) with(s Server) *pair {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.pair(s)
}

// covers reports whether the other server's promise holds now, for what this one claimed before after.
func (p *pair) covers(after, now Instant, times Times) bool {
	granted := Instant(p.granted.Load())
	return granted > after && now < granted+times.Lease-times.margin()
}

// inTouch reports whether the other server has promised something lately.
func (p *pair) inTouch(after, now Instant, times Times) bool {
	granted := Instant(p.granted.Load())
	return granted > after && now < granted+times.touch()
}

// promisedUntil returns until when promises to a server hold, those of an earlier life of this one included.
func (l *Leases) promisedUntil(s Server) Instant {
	l.mu.Lock()
	defer l.mu.Unlock()
	p := l.pair(s)
	if p.gone.Load() {
		return 0 // it serves nothing any more, whatever was promised to it
	}
	return max(p.promised, l.started+l.times.Lease)
}

// Tick asks those for promises whose turn it is.
func (l *Leases) Tick(now Instant) (letters []Letter) {
	if l.tickIsLate(now) {
		l.resumed.Store(int64(now))
	}
	l.ticked.Store(int64(now))
	l.mu.Lock()
	defer l.mu.Unlock()
	for s, p := range l.peers {
		// A name that counts as gone is left out as soon as it joins a group, so its claim rarely lasts until a tick. But another
		// directory may have released that name, and only an answer shows that the owner still runs.
		hasRejoined := p.due && p.gone.Load()
		if hasRejoined || len(p.claims) > 0 && (p.due || p.lastAsk == 0 || now-p.lastAsk >= l.renewal(p)) {
			letters = append(letters, Letter{s, p.ask(l.life, now)})
		}
	}
	inOrder(letters)
	return letters
}

func (l *Leases) tickIsLate(now Instant) bool {
	ticked := Instant(l.ticked.Load())
	return ticked != 0 && now-ticked > l.times.Lease/5
}

// tolerance returns how long a member may be out of touch before it counts as lost. A server that has just stood still has not asked for
// promises, or not read them, so it does not blame the member yet. That only delays a removal, and prolongs no lease.
func (l *Leases) tolerance(now Instant) Instant {
	if resumed := Instant(l.resumed.Load()); l.tickIsLate(now) || resumed != 0 && now-resumed < l.times.touch() {
		return 5 * l.times.Lease // a server that starves for good still has to remove a dead member
	}
	return l.times.Lease / 4
}

// follows reports whether this server asks the other for a promise whenever it is asked for one. Promises that begin together
// end together: when one of the two dies, reads at the other wait for little more than the margin. The one that started later
// follows.
func (l *Leases) follows(p *pair) bool { return l.life > p.life.Load() }

// renewal returns how often the other server is asked.
func (l *Leases) renewal(p *pair) Instant {
	if l.follows(p) {
		return l.times.Lease / 3 // unless that one asks before
	}
	return l.times.Lease / 4
}

// inOrder sorts letters, so that the same events give the same ones.
func inOrder(letters []Letter) {
	slices.SortFunc(letters, func(a, b Letter) int { return strings.Compare(string(a.To), string(b.To)) })
}

func (p *pair) ask(life uint64, now Instant) LeaseMessage {
	p.seq++
	p.lastAsk, p.due = now, false
	p.asked[p.seq%uint64(len(p.asked))] = ask{p.seq, now}
	m := LeaseMessage{Kind: LeaseAsk, Life: life, Seq: p.seq, Hash: p.hash, Listed: p.list}
	if p.list {
		for v, epoch := range p.claims {
			m.Claims = append(m.Claims, Claim{v, epoch})
		}
		slices.SortFunc(m.Claims, func(a, b Claim) int { return int(int64(a.Volume) - int64(b.Volume)) })
		p.list = false
	}
	return m
}

// Receive takes a message. For volumes in which the sender does not cover this server it calls uncovered, which
// has an effect on reads (Group.Uncovered), before what was granted for the others counts.
func (l *Leases) Receive(from Server, m LeaseMessage, now Instant, uncovered func(blob.VolumeID)) (reply []Letter) {
	l.mu.Lock()
	defer l.mu.Unlock()
	p := l.pair(from)
	if m.Life < p.life.Load() && m.Kind != LeaseAnswer {
		return nil // it has restarted since, and may have been promised something
	}
	p.hear(m.Life)
	switch m.Kind {
	case LeaseAsk:
		if m.Life > p.released {
			p.gone.Store(false)
			reply = []Letter{{from, l.answer(p, m, now)}}
			if len(p.claims) > 0 && l.follows(p) {
				reply = append(reply, Letter{from, p.ask(l.life, now)})
			}
			return reply
		}
	case LeaseRelease:
		if m.Life > p.released {
			p.released = m.Life
			p.granted.Store(0)
			if !p.bindsBeyond(m.Life, now) {
				p.promised = 0
				p.gone.Store(true)
			}
		}
	case LeaseAnswer:
		asked := p.asked[m.Seq%uint64(len(p.asked))]
		if asked.seq != m.Seq || m.Seq == 0 {
			return nil // older than the last few, or to an earlier life
		}
		if m.Life < p.life.Load() && m.Seq > p.lifeSeq {
			// A life that has ended can't answer an ask that was made after the next life began. So the higher life was another directory,
			// which used this name until the masters gave it its own. Asks go to the address on record, so the owner is who answers.
			p.life.Store(m.Life)
			p.lifeSeq, p.released, p.isShared = p.seq, min(p.released, m.Life-1), true
			p.gone.Store(false)
		}
		if !m.Granted {
			p.list = true
			return []Letter{{from, p.ask(l.life, now)}}
		}
		l.mu.Unlock() // groups claim under locks of their own
		for _, v := range m.Except {
			uncovered(v)
		}
		l.mu.Lock()
		p.due = p.due || len(m.Except) > 0 // soon they may agree
		at := asked.at
		if l.bugs.leaseFromAnswer {
			at = now
		}
		if m.Life > p.released {
			p.granted.Store(max(p.granted.Load(), int64(at)))
		}
	}
	return nil
}

func (l *Leases) answer(p *pair, m LeaseMessage, now Instant) LeaseMessage {
	a := LeaseMessage{Kind: LeaseAnswer, Life: l.life, Seq: m.Seq}
	switch {
	case m.Listed:
		for _, c := range m.Claims {
			if p.claims[c.Volume] != c.Epoch {
				a.Except = append(a.Except, c.Volume)
			}
		}
	case m.Hash != p.hash:
		return a
	}
	a.Granted = true
	if m.Life != p.promisedTo {
		p.promisedTo, p.toEarlier = m.Life, p.promised
	}
	p.promised = max(p.promised, now+l.times.Lease)
	return a
}

// Release says to all that this server serves nothing any more.
func (l *Leases) Release() (letters []Letter) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for s := range l.peers {
		letters = append(letters, Letter{s, LeaseMessage{Kind: LeaseRelease, Life: l.life}})
	}
	inOrder(letters)
	return letters
}
