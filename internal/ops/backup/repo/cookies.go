package repo

import (
	"context"
	"encoding/binary"
	"slices"

	"weed/internal/ops/backup/target"
)

const (
	// recordStart is the cookie and the key, with which a record begins.
	recordStart = 4 + 8
	// maxRanges is how many requests may replace the read of a whole segment.
	maxRanges = 8
)

// HasCookies reports whether the index has the cookies of all fragments of a segment.
func (s *Segment) HasCookies() bool {
	return !slices.ContainsFunc(s.Fragments, func(f Fragment) bool { return f.Cookie == nil })
}

// ReadCookies gives the fragments of a segment their cookies, and returns the bytes that it has read. Errors: ErrDamaged.
func (r *Repo) ReadCookies(ctx context.Context, s *Segment) (int64, error) {
	// No checksum covers a range. But a damaged cookie matches no row, so its fragment is only saved again.
	ranges, ok := r.Target.(target.Ranges)
	if ok && r.Key == nil && len(s.Fragments) <= maxRanges && runName.MatchString(s.Run) && s.setCookies(func(offset int64) []byte {
		start, _ := ranges.GetRange(ctx, s.name(), int64(headerBytes)+offset, recordStart) // the read below reports a failure
		return start
	}) {
		return int64(len(s.Fragments)) * recordStart, nil
	}
	content, err := r.ReadChecked(ctx, *s)
	if err == nil && !s.setCookies(func(offset int64) []byte { return content[min(offset, s.Bytes):] }) {
		err = damaged(s.name(), "lacks a record that its index lists")
	}
	return s.Bytes, err
}

func (s *Segment) setCookies(recordAt func(offset int64) []byte) bool {
	for i := range s.Fragments {
		f := &s.Fragments[i]
		start := recordAt(int64(f.Offset))
		if len(start) < recordStart || binary.BigEndian.Uint64(start[4:]) != f.Key {
			return false
		}
		f.Cookie = new(binary.BigEndian.Uint32(start))
	}
	return true
}
