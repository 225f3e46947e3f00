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

// untilStalled returns how long it takes until the volume has stored nothing for stallAfter, or 0 if that is so already.
func (p *progress) untilStalled(host, fid string) time.Duration {
	slot, now := p.slot(host, fid)
	last := slot.Load()
	if last>>32 != now>>32 {
		return 0
	}
	return max(0, stallAfter-time.Duration(uint32(now)-uint32(last))*time.Millisecond)
}
