package blob

import (
	"strconv"
	"time"
)

// TTL is a time to live of Count units. The zero TTL means "for ever".
type TTL struct {
	Count uint8
	Unit  TTLUnit
}

// TTLUnit is the superblock's code of a unit.
type TTLUnit uint8

// The units, as stored in superblocks and needles.
const (
	TTLNone TTLUnit = iota
	TTLMinute
	TTLHour
	TTLDay
	TTLWeek
	TTLMonth // 30 days
	TTLYear  // 365 days
)

type ttlUnit struct {
	letter   byte
	duration time.Duration
}

func (u ttlUnit) minutes() uint64 { return uint64(u.duration / time.Minute) }

var ttlUnits = [...]ttlUnit{
	TTLMinute: {'m', time.Minute},
	TTLHour:   {'h', time.Hour},
	TTLDay:    {'d', 24 * time.Hour},
	TTLWeek:   {'w', 7 * 24 * time.Hour},
	TTLMonth:  {'M', 30 * 24 * time.Hour},
	TTLYear:   {'y', 365 * 24 * time.Hour},
}

// ParseTTL reads `3m 4h 5d 6w 7M 8y`; a bare number counts minutes; the empty text and 0 mean none.
// There is room for a count up to 255: of more, the next longer TTL that fits is taken, `5h` for 300m, `10M` for 300d.
func ParseTTL(s string) (TTL, error) {
	if s == "" {
		return TTL{}, nil
	}
	unit, digits := TTLMinute, s
	if last := s[len(s)-1]; last < '0' || last > '9' {
		unit, digits = TTLNone, s[:len(s)-1]
		for u := TTLMinute; u <= TTLYear; u++ {
			if ttlUnits[u].letter == last {
				unit = u
			}
		}
	}
	count, ok := parseDecimal(digits)
	if !ok || unit == TTLNone || count > maxTTLMinutes {
		return TTL{}, malformed("ttl (a count and one of m h d w M y, up to 255y)", s)
	}
	if count == 0 {
		return TTL{}, nil
	}
	if count <= 255 {
		return TTL{Count: uint8(count), Unit: unit}, nil
	}
	var best TTL
	for u := unit + 1; u <= TTLYear; u++ {
		each := ttlUnits[u].minutes()
		n := (count*ttlUnits[unit].minutes() + each - 1) / each
		if t := (TTL{Count: uint8(n), Unit: u}); n <= 255 && (best.IsZero() || t.Duration() <= best.Duration()) {
			best = t
		}
	}
	if best.IsZero() {
		return TTL{}, malformed("ttl (a count and one of m h d w M y, up to 255y)", s)
	}
	return best, nil
}

// maxTTLMinutes is the longest TTL.
const maxTTLMinutes = 255 * 365 * 24 * 60

// TTLFromBytes decodes the two bytes of superblocks and needles; an unknown unit or a zero count is none.
func TTLFromBytes(count, unit byte) TTL {
	if count == 0 || unit == 0 || TTLUnit(unit) > TTLYear {
		return TTL{}
	}
	return TTL{Count: count, Unit: TTLUnit(unit)}
}

// Bytes returns the stored form: count, unit.
func (t TTL) Bytes() (count, unit byte) { return t.Count, byte(t.Unit) }

// IsZero reports whether the TTL means "for ever", as one without a known unit does.
func (t TTL) IsZero() bool { return t.Count == 0 || t.Unit == TTLNone || t.Unit > TTLYear }

// Duration returns the length of the TTL, 0 for none.
func (t TTL) Duration() time.Duration {
	if t.IsZero() {
		return 0
	}
	return time.Duration(t.Count) * ttlUnits[t.Unit].duration
}

// String returns the text form, "" for none.
func (t TTL) String() string {
	if t.IsZero() {
		return ""
	}
	return strconv.Itoa(int(t.Count)) + string(ttlUnits[t.Unit].letter)
}
