package space

import (
	"maps"
	"sync"

	"weed/internal/blob"
)

// A Claim is what jobs will do to the space of one server, in bytes.
//
// A heartbeat shows the part that a job has written already, and its claim stays whole until it ends. So the account errs on the safe side.
type Claim struct {
	Takes int64 // that they write
	Frees int64 // that they give back in the end
	Owed  int64 // of lost pieces that wait for their repair there
}

// Plus returns the sum of two claims.
func (c Claim) Plus(other Claim) Claim {
	return Claim{c.Takes + other.Takes, c.Frees + other.Frees, c.Owed + other.Owed}
}

// Minus returns c without another claim.
func (c Claim) Minus(other Claim) Claim {
	return Claim{c.Takes - other.Takes, c.Frees - other.Frees, c.Owed - other.Owed}
}

// Claims are claims by the names of servers.
type Claims map[string]Claim

// Add adds a claim on a server.
func (all Claims) Add(server string, c Claim) {
	if all[server] = all[server].Plus(c); all[server] == (Claim{}) {
		delete(all, server)
	}
}

// Kind is the kind of a job. A volume has at most one job of each kind.
type Kind uint8

// The kinds.
const (
	Copying     Kind = iota // a copy is created
	Compacting              // the copies are vacuumed
	Coding                  // a step of erasure coding runs
	Waiting                 // the copies wait to be replaced by shards
	LostShards              // shards wait for their repair
	LostColumns             // columns wait for their repair. A set goes by its first volume
	kinds
)

// A Ledger holds the claims of the jobs of one leader. The zero value is empty. Its methods may be called concurrently.
type Ledger struct {
	mu     sync.Mutex
	jobs   [kinds]map[blob.VolumeID]Claims
	sum    Claims
	shared bool // Sum has returned sum, so a change needs a copy
}

// Set replaces the claims of a job. Without claims, the job ends. The caller must not change the claims afterwards.
func (l *Ledger) Set(kind Kind, volume blob.VolumeID, claims Claims) {
	l.mu.Lock()
	defer l.mu.Unlock()
	before := l.jobs[kind][volume]
	if maps.Equal(before, claims) {
		return
	}
	if l.jobs[kind] == nil {
		l.jobs[kind] = map[blob.VolumeID]Claims{}
	}
	if l.shared || l.sum == nil {
		sum := make(Claims, len(l.sum))
		maps.Copy(sum, l.sum)
		l.sum, l.shared = sum, false
	}
	for server, c := range before {
		l.sum.Add(server, Claim{}.Minus(c))
	}
	for server, c := range claims {
		l.sum.Add(server, c)
	}
	if l.jobs[kind][volume] = claims; len(claims) == 0 {
		delete(l.jobs[kind], volume)
	}
}

// Sum returns the claims of all jobs. The caller must not change them.
func (l *Ledger) Sum() Claims {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.shared = true
	return l.sum
}

// Beside returns the claims of all jobs but those of one volume.
func (l *Ledger) Beside(volume blob.VolumeID) Others {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.shared = true
	o := Others{all: l.sum}
	for kind := range kinds {
		o.own[kind] = l.jobs[kind][volume]
	}
	return o
}

// Writing returns the bytes that jobs of some kinds write on a server.
func (l *Ledger) Writing(server string, some ...Kind) (bytes int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, kind := range some {
		for _, claims := range l.jobs[kind] {
			bytes += claims[server].Takes
		}
	}
	return bytes
}

// Others are the claims of the jobs of other volumes, at one moment. The zero value has none.
type Others struct {
	all Claims
	own [kinds]Claims
}

// On returns the claims on one server.
func (o *Others) On(server string) Claim {
	c := o.all[server]
	for _, own := range o.own {
		c = c.Minus(own[server])
	}
	return c
}
