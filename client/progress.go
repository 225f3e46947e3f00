package client

import (
	"hash/maphash"
	"strings"
	"sync/atomic"
	"time"
)

// progress remembers when volumes last stored a blob for this client. Under load, large puts wait in line for longer than stallAfter. The
// masters would then probe busy servers all the time, and one late probe would have all waiting blobs sent again.
//
// A slot has half of a hash, and the time in milliseconds. Volumes may push each other out, which only costs a question to the masters.
type progress [256]atomic.Uint64

var (
	progressSeed  = maphash.MakeSeed()
	progressEpoch = time.Now()
)

// slot returns the slot of a fid's volume on a server, and what the slot would hold for a success at this moment.
func (p *progress) slot(host, fid string) (*atomic.Uint64, uint64) {
	volume, _, _ := strings.Cut(fid, ",")
	hash := maphash.Comparable(progressSeed, [2]string{host, volume})
	return &p[hash%uint64(len(p))], hash>>32<<32 | uint64(uint32(time.Since(progressEpoch).Milliseconds()))
}

// note records that a put has succeeded.
func (p *progress) note(host, fid string) {
	slot, now := p.slot(host, fid)
	slot.Store(now)
}

// untilStalled returns how long it takes until the volume has stored nothing for a time, or 0 if that is so already.
func (p *progress) untilStalled(host, fid string, after time.Duration) time.Duration {
	slot, now := p.slot(host, fid)
	last := slot.Load()
	if last>>32 != now>>32 {
		return 0
	}
	return max(0, after-time.Duration(uint32(now)-uint32(last))*time.Millisecond)
}

// putTime is a moving average of the time that this client's successful puts have taken.
type putTime struct{ mean atomic.Int64 }

// note takes in a put. One put that has waited for a failover changes little, and so does an update that is lost in a race.
func (t *putTime) note(took time.Duration) {
	mean := t.mean.Load()
	t.mean.Store(mean + (int64(min(took, time.Second))-mean)/8)
}

// patience returns how long a put may take before it counts as stalled. Where all puts are slow, the servers are busy, and would also be
// late for a probe. To send their blobs again would make that worse.
func (t *putTime) patience() time.Duration { return max(stallAfter, 3*time.Duration(t.mean.Load())) }
