package storage

import (
	"io/fs"
	"sync"
	"sync/atomic"
	"time"

	"weed/internal/disk/vfs"
)

const (
	verifiedFor   = time.Minute
	verifiedLimit = 1024 // blobs remembered per volume
)

// verifiedSet remembers which large blobs were verified lately. Our own appends change no earlier byte. Any other write shows in the
// file's modification time, and voids all entries. An entry also expires, because a page that leaves the cache may come back from the
// disk damaged. The zero value is ready.
type verifiedSet struct {
	neededUntilNs atomic.Int64  // after this time there are no valid entries, so appends need not look at the file
	appends       atomic.Uint64 // counts their beginnings and their ends, so it is odd during an append

	mu      sync.Mutex
	entries map[uint32]verifiedEntry
	written time.Time // the modification time that the file should have
	era     uint64    // counts how often the entries were voided
}

type verifiedEntry struct {
	crc uint32
	at  time.Time // of the check
}

// noticeWrites voids the verifications of a log that was changed by anything but an append. It returns the era for a check that begins now.
func (v *Volume) noticeWrites(c *content) (era uint64) {
	s := &c.verified
	appends := s.appends.Load()
	written := v.writtenAt(c)
	s.mu.Lock()
	defer s.mu.Unlock()
	// The time says nothing while an append changes it. That append has looked at the file just before.
	overlaps := appends%2 == 1 || s.appends.Load() != appends
	if written.IsZero() || !overlaps && !written.Equal(s.written) {
		s.entries, s.written, s.era = nil, written, s.era+1
	}
	return s.era
}

// beginCheck is noticeWrites for a check that our appends are not to void.
func (v *Volume) beginCheck(c *content, now time.Time) (era uint64) {
	c.verified.neededUntilNs.Store(now.Add(verifiedFor).UnixNano())
	return v.noticeWrites(c)
}

// void forgets all verifications.
func (s *verifiedSet) void() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.entries, s.era = nil, s.era+1
}

// keepVerified runs an append so that it voids no verification.
func (v *Volume) keepVerified(write func() error) error {
	c := v.content.Load()
	s := &c.verified
	if until := s.neededUntilNs.Load(); until == 0 || v.cfg.Now().UnixNano() >= until {
		return write()
	}
	v.noticeWrites(c) // the append would hide an earlier write of another program
	s.appends.Add(1)
	err := write()
	written := v.writtenAt(c)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.written = written
	s.appends.Add(1)
	return err
}

// writtenAt returns when a log was last written, or zero if that is unknown. It asks the open file where it can: that is cheaper, and
// the name is gone after a move.
func (v *Volume) writtenAt(c *content) time.Time {
	var info fs.FileInfo
	var err error
	if open, ok := onDisk(c.dat).(vfs.Descriptor); ok {
		info, err = open.Stat()
	} else {
		info, err = v.fs.Stat(v.base + ".dat")
	}
	if err != nil {
		return time.Time{}
	}
	return info.ModTime()
}

func (s *verifiedSet) lookup(place uint32, now time.Time) (crc uint32, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	e, ok := s.entries[place]
	return e.crc, ok && now.Sub(e.at) < verifiedFor
}

// add remembers a check, unless the file was changed while it ran.
func (s *verifiedSet) add(place uint32, era uint64, e verifiedEntry) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if era != s.era {
		return
	}
	if s.entries == nil {
		s.entries = map[uint32]verifiedEntry{}
	}
	if len(s.entries) >= verifiedLimit {
		for place := range s.entries { // any will do
			delete(s.entries, place)
			break
		}
	}
	s.entries[place] = e
}
