package heal

import (
	"context"
	"encoding/binary"
	"slices"
	"sync"
	"time"

	"weed/internal/blob"
	"weed/replica"
	"weed/storage"
	"weed/storage/record"
	"weed/storage/upkeep"
)

// cookieChecks bounds how often per second other servers are asked whether a cookie is right here. A client that guesses
// cookies can cause no more work than that.
const cookieChecks = 100

// allowance permits a number of events per second, and a burst of that many after a pause.
type allowance struct {
	mu   sync.Mutex
	used time.Time // up to when it is used up
}

// take reports whether it may happen now.
func (a *allowance) take(perSecond int) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	now := time.Now()
	if a.used.Before(now.Add(-time.Second)) {
		a.used = now.Add(-time.Second)
	}
	next := a.used.Add(time.Second / time.Duration(perSecond))
	if next.After(now) {
		return false
	}
	a.used = next
	return true
}

// healCookie repairs a record whose cookie differs from the client's, if another copy has the client's cookie. No checksum
// covers the cookie, and a guess does not miss by one bit.
func (h *Healer) healCookie(v *replica.Volume, p *blob.Path) bool {
	offset, _ := v.OffsetOf(p.Key)
	cookie, live, err := v.CookieOf(p.Key)
	if err != nil || !live || cookie == p.Cookie || !h.cookiePace.take(cookieChecks) {
		return false
	}
	if row, known := v.RowAt(offset); known && row.Sum != 0 && row.Sum == v.SumWithCookie(offset, cookie) {
		return false // the record is as it was appended, so another copy with the client's cookie is the damaged one
	}
	end, err := h.node.SettledEnd(v)
	if err != nil || offset >= end {
		return false
	}
	for _, other := range h.node.OthersOf(v.ID()) {
		from := h.node.LogOf(other, v)
		var head [record.HeaderSize]byte
		err := from(head[:], offset)
		if got := record.ParseHeader(head[:]); err != nil || got.Key != p.Key || got.Cookie != p.Cookie {
			continue
		}
		repaired, err := v.Mend(storage.Damage{Offset: offset}, end, from)
		if err == nil && repaired.Changed == 0 {
			return true // another request was faster
		}
		h.scrub.NoteFound()
		if err != nil {
			h.node.Log.Error("the cookie of a blob is damaged, and is not repaired", "volume", v.ID(), "offset", offset, "error", err)
			continue
		}
		h.scrub.NoteRepaired(v, offset, true)
		h.node.Log.Warn("a record with a damaged cookie was replaced from another copy", "volume", v.ID(), "offset", offset,
			"bytes", repaired.Length, "from", other)
		return true
	}
	return h.restoreCookie(v, p.Cookie, offset, end)
}

// restoreCookie writes a client's cookie into a record that has its sum only with that cookie. So the last copy does not answer 404 for
// a blob whose cookie is damaged.
func (h *Healer) restoreCookie(v *replica.Volume, cookie blob.Cookie, offset, end int64) bool {
	row, known := v.RowAt(offset)
	sum := v.SumWithCookie(offset, cookie)
	if !known || sum == 0 {
		return false
	}
	confirmed := row.Sum.CRC() == sum
	if !confirmed && row.Sum&record.Secondhand != 0 { // this copy may have been created from the damaged record
		confirmed = slices.ContainsFunc(h.SumsOfOthers(context.Background(), v)(row.Number), func(s upkeep.Sums) bool { return s[row.Offset].CRC() == sum })
	}
	if !confirmed {
		return false
	}
	h.scrub.NoteFound()
	return h.mend(v, storage.Damage{Offset: offset, Sum: sum}, end, "the request", func(p []byte, at int64) error {
		_, err := v.ReadFile(at, p)
		if at == offset {
			binary.BigEndian.PutUint32(p, uint32(cookie))
		}
		return err
	}) == nil
}
