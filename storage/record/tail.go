package record

import (
	"cmp"
	"errors"
)

// Tail is what recovery found behind the last indexed needle.
type Tail struct {
	End    int64         // where the log ends: the rest is to be cut off
	LastNs uint64        // timestamp of the last good record, 0 if there was none
	Cut    int64         // bytes behind end
	Damage *CorruptError // the first damage that may not be cut
}

// ScanTail walks the log from offset from, hands every good record to apply, and decides what a record that
// is not good means. A bad one that is not cut and of known length goes to apply, too: to say that a needle
// is damaged is better than to say that it does not exist, or to serve the one that it replaced.
//
// The log was written in commits, each begun only after the one before was durable. So a power cut or a
// kill can only have torn the last commit, of which nobody was told. What looks like that is cut off:
//   - a record that the end of the file cuts short, or a bad one that ends there, with nothing good behind;
//   - a stretch with sectors that were never written (zeros), with nothing good behind but records of the
//     same commit. The low bits of a timestamp number the needles of a commit (see BatchNumber): a first good record
//     that is not its commit's first tells that the commit began in the stretch.
//
// The log of a copy whose content is elsewhere, too, may have several commits that were never durable: it takes what
// it lacks as fast as it comes. There any stretch that was never written is cut, with what is behind it, and if
// nothing of the log was synced, any bad record: the other copies have it.
//
// A page that can't be read is never torn, because it may hold acknowledged records.
//
// Anything else, and anything below durable, the length that a clean shutdown vouches for, is damage. It
// is reported, the good records behind it are still found, and nothing is cut, there or further on.
func (s *Scanner) ScanTail(from, durable int64, apply func(r Record, good bool)) (Tail, error) {
	t := Tail{End: s.End}
	s.batchedFrom = durable
	defer s.passBadPages()()
	for at := from; at < s.End; {
		r, v, err := s.Check(at)
		if err != nil {
			return t, err
		}
		if v == Good || v == Marked {
			apply(r, true)
			at, t.LastNs = at+r.Length, cmp.Or(r.AppendAtNs, t.LastNs)
			continue
		}
		if r.Offset = at; s.isGapMark(r) {
			at, t.Damage = at+r.Length, cmp.Or(t.Damage, &CorruptError{s.File.Name(), at, "the records here were lost before the backup"})
			continue
		}
		known, err := s.LengthKnown(r)
		if err != nil {
			return t, err
		}
		next, found, err := s.resume(r, known)
		if err == nil && t.Damage == nil && at >= durable {
			torn := s.Elsewhere && s.Unsynced
			if !torn {
				torn, err = s.torn(r, v, next, found)
			}
			if torn && err == nil && !s.isUnreadable(at, s.End) {
				t.End, t.Cut = at, s.End-at
				return t, nil
			}
		}
		switch {
		case errors.Is(err, ErrTooMuch):
			t.Damage, found = &CorruptError{s.File.Name(), at, err.Error()}, false
		case err != nil:
			return t, err
		case t.Damage == nil:
			t.Damage = &CorruptError{s.File.Name(), at, "no valid needle here"}
		}
		if known && r.Offset+r.Length <= s.End {
			apply(r, false)
		}
		if !found {
			return t, nil
		}
		at = next.Offset
	}
	return t, nil
}

// torn decides whether the bytes from r on to next (or to the end of the file, if no good record was found)
// are what is left of a commit that was never acknowledged.
func (s *Scanner) torn(r Record, v verdict, next Record, found bool) (bool, error) {
	if !found && (v == Incomplete || r.Offset+r.Length == s.End) {
		return true, nil
	}
	if s.Elsewhere && r.AppendAtNs != 0 && s.halfStamped(r) {
		return true, nil // or it is another program's, copied from a server that has it
	}
	stop := s.End
	if found {
		stop = next.Offset
	}
	holes, err := s.unwritten(r, stop)
	if err != nil || !holes || !found || s.Elsewhere {
		return holes, err
	}
	if !s.Batched || s.Version != Version3 || beginsBatch(next.AppendAtNs) {
		return false, nil
	}
	return s.oneBatchUntilEnd(next)
}

// unwritten tells whether a part of the bytes from r to offset to was never written: r's header, its trailer
// (a commit is several writes, and not all disks persist them by sector), or a sector.
func (s *Scanner) unwritten(r Record, to int64) (bool, error) {
	if r.Header == (Header{}) {
		return true, nil
	}
	if trailer := r.Offset + HeaderSize + int64(r.Size); s.Version == Version3 && r.Offset+r.Length <= to {
		b, err := s.Bytes(trailer, ChecksumSize+TimestampSize)
		if err != nil || allZeros(b) {
			return err == nil, err
		}
	}
	return s.hasUnwrittenSector(r.Offset, to)
}

func allZeros(b []byte) bool {
	for _, c := range b {
		if c != 0 {
			return false
		}
	}
	return true
}

// hasUnwrittenSector looks for a sector in [from, to) of which nothing was written: all zeros, from its
// beginning (or from the beginning of the range) to its end (or to the end of the file).
func (s *Scanner) hasUnwrittenSector(from, to int64) (bool, error) {
	for at := from; at < to; {
		stop := at - at%SectorSize + SectorSize
		if stop > to && to != s.End {
			break
		}
		b, err := s.Bytes(at, int(stop-at))
		if err != nil {
			return false, err
		}
		if len(b) >= Alignment && allZeros(b) {
			return true, nil
		}
		at = stop
	}
	return false, nil
}

// oneBatchUntilEnd tells whether all good records from first to the end of the file were committed together.
func (s *Scanner) oneBatchUntilEnd(first Record) (bool, error) {
	for r := first; ; {
		if r.AppendAtNs&^BatchMask != first.AppendAtNs&^BatchMask {
			return false, nil
		}
		at := r.Offset + r.Length
		next, v, err := s.Check(at)
		if err == nil && v != Good {
			var found bool
			if next, found, err = s.resync(at); err == nil && !found {
				return true, nil
			}
		}
		if err != nil {
			return false, err
		}
		r = next
	}
}
