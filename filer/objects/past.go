package objects

import (
	"maps"
	"time"

	"weed/internal/cluster/trustedtime"
)

// This file has the one rule for the state of a key at an earlier time. A rewind applies it to the versions of a bucket. A recovery
// applies it to those versions and to the versions that were set aside since then.

// endOf returns the first nanosecond after a time. Versions of the same millisecond count as older, because listings show no finer times.
func endOf(t time.Time) int64 { return t.Truncate(time.Millisecond).Add(time.Millisecond).UnixNano() }

// horizon returns the Unix nanosecond after which a date comes from a wrong clock.
func (b *Buckets) horizon() int64 { return b.now().Add(trustedtime.MaxSkew).UnixNano() }

// past is what a key's versions say about a time.
type past struct {
	end     int64 // see endOf
	horizon int64 // see Buckets.horizon
	// complete says that versions which were removed since the time are shown, too.
	complete bool
	then     sighting // the newest version before the time
	after    sighting // the oldest version after the time
	misdated sighting // the newest version beyond the horizon
}

// A sighting is a version that the key has, or that it has lost since the time. The zero value is none.
type sighting struct {
	*Object
	removed bool
}

// follows reports whether a version was written after another one.
func (s sighting) follows(other sighting) bool {
	isNext := func(a, b sighting) bool {
		return a.lineage.generation == b.lineage.generation+1 && a.lineage.previous == b.Modified.UnixNano()
	}
	// Generations need no clock. But the generation of a removed version may have been used again.
	if !s.removed && !other.removed || isNext(s, other) || isNext(other, s) || s.Modified.Equal(other.Modified) {
		return s.lineage.generation > other.lineage.generation
	}
	return s.Modified.After(other.Modified)
}

// see takes a version into account. The versions of a key may come in any order.
func (p *past) see(s sighting) {
	if s.Modified.UnixNano() < p.end {
		if p.then.Object == nil || s.follows(p.then) {
			p.then = s
		}
	} else if s.Modified.UnixNano() > p.horizon {
		if p.misdated.Object == nil || s.follows(p.misdated) {
			p.misdated = s
		}
	} else if p.after.Object == nil || p.after.follows(s) {
		p.after = s
	}
}

// isKnown reports whether the version of the time is certain.
func (p *past) isKnown() bool {
	// A misdated version may have been written before the time, unless the very next version is known to be too late.
	if p.misdated.Object != nil && (p.then.Object == nil || p.misdated.follows(p.then)) {
		next := uint64(1)
		if p.then.Object != nil {
			next += p.then.lineage.generation
		}
		if p.after.Object == nil || p.after.lineage.generation != next {
			return false
		}
	}
	if p.after.Object == nil {
		return true
	}
	after, then := p.after.lineage, p.then.Object
	if p.complete { // only a version that has never arrived, or was discarded, can be missing. A later version may name it
		wasThere := func(written int64) bool { return written != 0 && written < p.end }
		if then == nil {
			return !wasThere(after.born) && !wasThere(after.previous)
		}
		return !wasThere(after.previous) || after.previous <= then.Modified.UnixNano() || after.generation <= then.lineage.generation+1
	}
	if then == nil {
		return after.born >= p.end && after.born <= p.horizon
	}
	// Deleted versions leave a gap in the generations, and one of them may have been the version of the time.
	missing := after.generation - then.lineage.generation - 1
	return missing == 0 || missing == 1 && after.previous >= p.end && after.previous <= p.horizon
}

// rewound returns what gives a key its state of the time. now is its current object, or nil. Action is "" if nothing has to happen.
func (p *past) rewound(key string, now *Object) Rewound {
	r, then := Rewound{Key: key, now: now}, p.then.Object
	switch {
	case !p.isKnown():
		r.Action = RewindGone
	case then == nil || then.DeleteMarker:
		if now != nil {
			r.Action = RewindDelete
		}
	case now == nil || !now.looksLike(then):
		r.Action, r.VersionID, r.Size, r.then = RewindRestore, then.Version(), then.Size, then
	}
	return r
}

// looksLike needs revealed objects. A plain version is restored as an encrypted one in a bucket with a default, and must then look like it.
func (o *Object) looksLike(other *Object) bool {
	return o.ETag == other.ETag && o.Size == other.Size && o.StorageClass == other.StorageClass && o.ACL == other.ACL &&
		(o.Encryption.Same(other.Encryption) || other.veil == nil) &&
		maps.Equal(o.Headers, other.Headers) && maps.Equal(o.Metadata, other.Metadata) && maps.Equal(o.Tags, other.Tags)
}

// unchanged is the condition of the write: the key still has the object that the plan has seen.
func (r *Rewound) unchanged(now *Object) error {
	if was := r.now; (now == nil) != (was == nil) || now != nil && (now.VersionID != was.VersionID || !now.Modified.Equal(was.Modified)) {
		return errOutdated
	}
	return nil
}
